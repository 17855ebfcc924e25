package keyspace

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

// This file counts the replicas that have a client's writes, for the Redis command WAIT.
//
// A write is acknowledged only when every in-sync replica of its partition has it on disk, and a replica
// gets in sync only when it has all such writes. So there is nothing to wait for, unless a partition has
// too few in-sync replicas.
//
// The count is that of the partition with the fewest. The partitions of the client's keys would not be
// enough: a pipeline or a transaction is at first committed only in its home, which can be any partition.
//
// This node's map may still show a replica that a primary has dropped before it acknowledged the write.
// The map of that primary cannot. So a count is the lowest in the maps of this node and of all primaries.

// askAgain is the pause before the primaries are asked again, if they have confirmed fewer replicas than
// this node's map shows.
const askAgain = 100 * time.Millisecond

// fewestEndpoint asks a node for [fewest] of its map.
var fewestEndpoint = peer.Endpoint[peer.None, int]{
	Method:  http.MethodGet,
	Path:    engine.Path + "insync/fewest",
	Answer:  peer.JSON[int](),
	Timeout: 500 * time.Millisecond,
}

// ReplicaCounter serves one node. Its methods may be called concurrently.
type ReplicaCounter struct {
	feature.Base
	core *core.Core
}

// NewReplicaCounter returns the counter of a node. Other nodes must reach its [ReplicaCounter.PeerRoutes].
func NewReplicaCounter(c *core.Core) *ReplicaCounter { return &ReplicaCounter{core: c} }

// PeerRoutes adds the route on which other nodes ask for the count in this node's map.
func (c *ReplicaCounter) PeerRoutes(mux *http.ServeMux) {
	mux.Handle(fewestEndpoint.Pattern(), fewestEndpoint.Serve(func(context.Context, peer.None) (int, error) {
		m, err := c.core.Map()
		if err != nil {
			return 0, err
		}
		return fewest(m), nil
	}))
}

// fewest returns the lowest number of in-sync replicas that a partition has beside its primary.
func fewest(m *clusterkit.Map) int {
	copies := len(m.Nodes)
	for i := range m.Partitions {
		copies = min(copies, len(m.Partitions[i].InSync))
	}
	return max(0, copies-1)
}

// Count returns how many replicas beside the primary have each write that this node has acknowledged so
// far. If a primary does not answer, it counts only those without which no write is acknowledged.
func (c *ReplicaCounter) Count(ctx context.Context) (int, error) {
	m, err := c.core.Map()
	if err != nil {
		return 0, err
	}
	others := map[string]bool{}
	for i := range m.Partitions {
		id := m.Partitions[i].Primary
		others[id] = id != c.core.ID
	}
	primaries := slices.DeleteFunc(slices.Clone(m.Nodes), func(n clusterkit.Node) bool { return !others[n.ID] })
	results := peer.AskAll(ctx, primaries, func(ctx context.Context, n *clusterkit.Node) (int, error) {
		return fewestEndpoint.Call(ctx, c.core.Engine.Peers(), n.IP, peer.None{})
	})

	count := fewest(m)
	for _, r := range results {
		if r.Err != nil {
			r.Answer = max(0, m.Config.MinInSync-1)
		}
		count = min(count, r.Answer)
	}
	return count, nil
}

// Await returns [ReplicaCounter.Count] as soon as that reaches wanted, or after the timeout, or when the context
// ends. A timeout of 0 is none.
func (c *ReplicaCounter) Await(ctx context.Context, wanted int64, timeout time.Duration) (int, error) {
	var timedOut <-chan time.Time
	if timeout > 0 {
		timedOut = time.After(timeout)
	}
	for {
		changed := c.core.Engine.Changed()
		count, err := c.Count(ctx)
		if err != nil || int64(count) >= wanted {
			return count, err
		}
		var again <-chan time.Time
		if count < fewest(c.core.Cluster.Map()) {
			again = time.After(askAgain)
		}
		select {
		case <-changed:
		case <-again:
		case <-timedOut:
			return count, nil
		case <-ctx.Done():
			return count, nil
		}
	}
}
