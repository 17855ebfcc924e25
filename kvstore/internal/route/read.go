package route

import (
	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// This file serves reads from the replicas of this node, which needs no RPC: see [execute.Reader]. If that
// fails, nothing was executed, and the request goes to the primary like a write.

// manyReadKeys is the number of keys above which a read runs on a goroutine of its own, so that it
// does not delay the other clients of its event loop. See [task.Task.Leave].
const manyReadKeys = 512

func (r *request) tryLocalRead() bool {
	return r.onlyReads() && r.acceptRead() && r.readReplicas()
}

// acceptRead reports whether this node may serve a read of the request's partition: it is the primary, or an
// in-sync follower and the caller accepts that.
func (r *request) acceptRead() bool {
	m := r.router.cluster.Map()
	partition := &m.Partitions[r.partition]
	if partition.Primary == r.router.id {
		return true
	}
	if !r.router.engine.IsInSync(partition) {
		return false
	}
	if r.elsewhere == Redirect && r.caller.ReadsFollowers {
		r.elsewhere = Forward // the client has chosen a valid node, so it gets no MOVED even for a dirty key
	}
	return r.elsewhere == Forward
}

// readReplicas runs the commands on this node's replicas, and reports whether the request has its result.
// It returns false if a key is dirty, or if a lease has expired.
func (r *request) readReplicas() bool {
	if len(r.plan.Keys) > manyReadKeys {
		r.caller.Task.Leave()
		defer r.caller.Task.Return()
	}
	r.plan.Host.Memory = r.memory
	r.plan.Host.Scratch = r.caller.Scratch
	reader := r.router.replicas.NewReader(r.router, r.caller.Task, r.deadline)
	outcome, err := reader.Read(&r.plan, r.oneReply[:0])
	reader.Close()
	r.plan.Host.Scratch = nil                   // the writes of a primary could refer to it
	if err != nil && command.IsOverQuota(err) { // the primary's reply would not fit into memory either
		r.err = err
		return true
	}
	if err != nil {
		return false
	}
	r.readLocally = true
	r.replies = outcome.Replies
	if outcome.Rejected != nil {
		r.err = outcome.Rejected
	}
	return true
}

// servesReads reports whether a map makes this node the primary or an in-sync follower of a partition.
func (rt *Router) servesReads(m *clusterkit.Map, partition int) bool {
	p := &m.Partitions[partition]
	return p.Primary == rt.id || rt.engine.IsInSync(p)
}
