package backlogs

import (
	"context"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// store is what the programs run on: three nodes with their default settings, or with -redis one Redis.
type store struct {
	cluster *localcluster.Cluster
	redis   *realserver.Redis
}

func startStore(t *testing.T) store {
	if !*onRedis {
		return store{cluster: harness.StartCluster(t, t.Context(), 3)}
	}
	return store{redis: realserver.StartRedis(t)}
}

// place returns the node that is the primary of a key, and the Redis port of another node. It first
// starts any node that an earlier library has killed. Redis has no such node, so it returns -1.
func (s store) place(t *testing.T, ctx context.Context, key string) (primary int, otherAddr string) {
	t.Helper()
	if s.redis != nil {
		return -1, s.redis.Addr
	}
	nodes := s.cluster.Nodes()
	for i, n := range nodes {
		if !n.Running() {
			must(t, "restart "+n.ID, s.cluster.Restart(ctx, i))
		}
	}
	must(t, "wait for the copies", s.cluster.WaitInSync(ctx))
	must(t, "wait for the primaries", s.cluster.WaitEven(ctx))

	primaries, err := target.Primaries(ctx, target.Options{Endpoints: []string{nodes[0].RESPAddr}})
	must(t, "read the slots", err)
	addr := primaries[clusterkit.Slot(key)]
	primary = slices.IndexFunc(nodes, func(n *localcluster.Node) bool { return n.RESPClusterAddr == addr })
	if primary < 0 {
		t.Fatalf("the primary of %s is at %q, where no node is", key, addr)
	}
	return primary, nodes[(primary+1)%len(nodes)].RESPAddr
}
