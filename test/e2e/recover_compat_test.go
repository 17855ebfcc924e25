//go:build compat

package e2e

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

func TestCompatSurvivorIsRecovered(t *testing.T) {
	t.Parallel()
	for _, r := range release.Since(1) {
		t.Run(r.Number, func(t *testing.T) { recoverOneOfThree(t, release.Build(t, r.Commit, "cmd/kvnode")) })
	}
}
