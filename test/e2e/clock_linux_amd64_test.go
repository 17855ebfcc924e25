package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// clockStory is a cluster with TLS whose nodes start with wrong clocks.
type clockStory struct {
	*localcluster.Cluster
	t       *testing.T
	ctx     context.Context
	written []check.Expiring
}

// ahead says how far the clock of each node is ahead, by index.
type ahead map[int]time.Duration

func to1970() time.Duration { return time.Until(time.Unix(60, 0)) }

func newClockStory(t *testing.T, nodes int) *clockStory {
	t.Helper()
	need.Time(t)
	c := harness.NewCluster(t, nodes, "PARTITION_COUNT=6", fmt.Sprint("REPLICATION_FACTOR=", nodes), "JOIN_TOKEN="+identity.NewToken())
	return &clockStory{Cluster: c, t: t, ctx: harness.Within(t, 3*time.Minute)}
}

// restart kills the nodes that run, and then starts all of them in order.
func (s *clockStory) restart(nodes ahead) {
	s.t.Helper()
	for i := range nodes {
		if s.Nodes()[i].Running() {
			must(s.t, "kill", s.Kill9(s.ctx, i))
		}
	}
	for i, n := range s.Nodes() {
		if by, ok := nodes[i]; ok {
			must(s.t, "start", n.StartAhead(s.ctx, by))
		}
	}
	must(s.t, "wait", s.WaitInSync(s.ctx))
	await.True(s.t, "each node is a primary", func() bool {
		primaries := map[string]bool{}
		if status, err := s.Status(s.ctx); err == nil {
			for _, p := range status.Partitions {
				primaries[p.Primary] = true
			}
		}
		return len(primaries) == len(s.Nodes())
	})
}

// survives restarts nodes, writes more keys that expire, and checks all such keys.
func (s *clockStory) survives(nodes ahead) {
	s.t.Helper()
	s.restart(nodes)
	cl := harness.ClientOf(s.t, s.Cluster, 0)
	keys, err := check.WriteExpiring(s.ctx, cl, fmt.Sprint(len(s.written), "-"))
	must(s.t, "write", err)
	s.written = append(s.written, keys)
	for _, keys := range s.written {
		must(s.t, fmt.Sprint("after a start with ", nodes), keys.Check(s.ctx, cl))
	}
}

// Only processes show that a node reads the clocks of its machine, and that TLS works with wrong
// ones. Package scenarios has the other stories of wrong clocks.
func TestWrongClocksOfProcesses(t *testing.T) {
	t.Parallel()
	s := newClockStory(t, 2)
	s.survives(ahead{0: 0, 1: to1970()})
	s.survives(ahead{0: 10 * 365 * 24 * time.Hour, 1: 0})
}

func TestWrongClockOfKvctlLosesNothingInABackup(t *testing.T) {
	t.Parallel()
	s, dir := newClockStory(t, 1), t.TempDir()
	s.restart(ahead{0: 0})
	run := func(by time.Duration, args ...string) {
		cmd := exec.CommandContext(s.ctx, kvctl, append(args, "--endpoints", s.Endpoints()[0])...)
		cmd.Stderr = t.Output()
		_, err := inject.StartWithClock(cmd, 0, by)
		must(t, "start kvctl", err)
		must(t, args[0], cmd.Wait())
	}
	cl := harness.ClientOf(t, s.Cluster, 0)
	_, err := cl.SetWith(s.ctx, "key", nil, client.SetOptions{TTL: time.Hour})
	must(t, "set", err)
	run(-2*time.Hour, "backup", dir)
	run(0, "del", "key")
	run(2*time.Hour, "restore", dir)
	if v, err := cl.Get(s.ctx, "key"); err != nil || v.TTL.Round(time.Hour) != time.Hour {
		t.Errorf("the key has %v to live, %v", v.TTL, err)
	}
}
