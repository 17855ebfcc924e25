//go:build compat

package e2e

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/check"
)

func TestCompatWrongClockDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	old := release.Build(t, release.Protocol1, "cmd/kvnode")
	s := newClockStory(t, 3)
	for i := range 3 {
		s.Install(i, old)
	}
	s.restart(ahead{0: 2 * time.Hour, 1: 0, 2: 0})
	_, err := check.WriteExpiring(s.ctx, clientOf(t, s.Cluster, 0), "these move all old nodes ahead-")
	must(t, "write", err)
	s.survives(nil)
	for i, by := range []time.Duration{5 * time.Hour, 0, 0} {
		s.Install(i, kvnode)
		s.survives(ahead{i: by})
	}
}
