package replica

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// Admit is the admission control for writes. It returns an error if a request with these needs writes, and
// the partition cannot take that write now. There are two reasons:
//
//   - A disk of the partition is nearly full. Writes that add data are rejected first, then those
//     that replace data, and deletions last.
//   - Too many committed writes wait for this node's storage. The error is then
//     [engine.ErrNotServing], so that the router retries shortly. This backpressure slows the
//     clients down to the speed of the storage.
func (r *Replica) Admit(needs command.Needs) error {
	need := engine.ForDeletions
	switch {
	case !needs.Writes:
		return nil
	case needs.Adds:
		need = engine.ForData
	case needs.Rewrites:
		need = engine.ForRewrites
	}
	if err := r.node.engine.CheckRoom(r.ID(), need); err != nil {
		return api.Errorf(api.CodeUnavailable, "%v", err)
	}
	if r.node.applier.overloaded() {
		return engine.ErrNotServing
	}
	return nil
}

// StorageIsBehind reports whether heavy writes should wait for this node's storage.
func (n *Node) StorageIsBehind() bool { return n.applier.exceeds(&n.applier.all, heavyTables) }

// AwaitStorage blocks while [Node.StorageIsBehind], until the context or the timeout ends.
func (n *Node) AwaitStorage(ctx context.Context, timeout time.Duration) {
	n.applier.awaitRoom(ctx, time.Now().Add(timeout), heavyTables)
}
