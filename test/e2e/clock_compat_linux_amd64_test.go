//go:build compat

package e2e

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

func TestCompatWrongClockDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	old := release.Build(t, release.Protocol1, "cmd/kvnode")
	s := newClockStory(t, 3)
	for i := range 3 {
		s.Install(i, old)
	}
	s.restart(ahead{0: 2 * time.Hour, 1: 0, 2: 0})
	// Old nodes tell their time only in the entries that they write.
	spreadTheTime := func() {
		_, err := check.WriteExpiring(s.ctx, harness.ClientOf(t, s.Cluster, 0), "unchecked-")
		must(t, "write", err)
	}
	spreadTheTime()
	s.survives(nil)

	s.Install(0, kvnode)
	s.restart(ahead{0: 5 * time.Hour})
	spreadTheTime()
	s.survives(nil)
	for _, i := range []int{1, 2} {
		s.Install(i, kvnode)
		s.survives(ahead{i: 0})
	}
}
