//go:build compat

package e2e

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// That release executes a forwarded request of any cluster, so the sender has to check.
func TestCompatUnrelatedClusterOfAReleaseGetsNoRequest(t *testing.T) {
	t.Parallel()
	expectNoRequestInUnrelatedCluster(t, release.Build(t, release.Protocol2, "cmd/kvnode"))
}
