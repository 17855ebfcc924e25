package node

import (
	"context"
	"fmt"
	"runtime/debug"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Parsing and evaluating a request change no shared state, so a panic there fails only that
// request. A panic in the replication protocol may leave a replica half changed. It stops the
// node, which recovers from its log at the next start.

// Recovered counts a panic of a request, logs it with its stack, and returns the error for the
// client. The deferred function that has recovered the value calls it. The outcome is
// unknown, because the request may have appended a write before.
func (n *Node) Recovered(value any) error {
	n.metrics.panics.Inc()
	n.metrics.panicLog.Do(func() {
		n.log.Error("a request has panicked: please report this bug", "panic", value, "stack", string(debug.Stack()))
	})
	return api.Errorf(api.CodeOutcomeUnknown, "internal error, see the log of %s: the request may or may not have been executed", n.id)
}

// recoverRequest is deferred by the goroutines that a request starts. After a panic, it calls
// fail with the error for the client.
func (n *Node) recoverRequest(fail func(error)) {
	if value := recover(); value != nil {
		fail(n.Recovered(value))
	}
}

// stopOnPanic is deferred where a request changes the state of the protocol. The panic
// continues, so that the request fails too.
func (n *Node) stopOnPanic() {
	if value := recover(); value != nil {
		n.Fail(fmt.Errorf("panic in the replication protocol: %v\n%s", value, debug.Stack()))
		panic(value)
	}
}

// Flush is [engine.Node.Flush], and stops the node if that panics.
func (n *Node) Flush(o *engine.Outbox) {
	defer n.stopOnPanic()
	n.Node.Flush(o)
}

// Confirm is [engine.Replica.Confirm], and stops the node if that panics.
func (r *replica) Confirm(ctx context.Context, epoch uint64) error {
	defer r.node.stopOnPanic()
	return r.Replica.Confirm(ctx, epoch)
}
