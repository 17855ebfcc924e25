package route

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// The weight of a write is the size of its arguments, plus commandWeight.
	commandWeight = 512
	// maxWindowWait limits the wait for a slot, and maxStorageWait the wait for the storage after that.
	maxWindowWait  = 20 * time.Second
	maxStorageWait = time.Second
	// outageWindowWait applies while a partition is unavailable. Its writes may fill the window, and must
	// not delay those of healthy partitions.
	outageWindowWait = 250 * time.Millisecond
)

// AdmitWrites is the backpressure for heavy writes. Each API calls it before it executes a client's
// requests, and leaves the slot, which may be nil, when they have ended.
//
// It waits for a slot in the node's window, and then while the node's storage is behind. The wait takes at
// most half of the time that the context has left.
func (rt *Router) AdmitWrites(ctx context.Context, t *task.Task, requests ...message.Request) *admission.Slot {
	weight := writeWeight(requests)
	if weight < admission.Heavy {
		return nil
	}
	slot := rt.admission.Window.TryEnter(weight)
	if slot != nil && !rt.replicas.StorageIsBehind() {
		return slot
	}

	t.Leave()
	defer t.Return()
	began := time.Now()
	timeout := rt.windowTimeout(ctx)
	if slot == nil {
		slot = rt.admission.Window.Enter(ctx, weight, timeout)
		t.Trace.Since(trace.Admission, began)
	}
	defer t.Trace.Since(trace.Backpressure, time.Now())
	rt.replicas.AwaitStorage(ctx, min(maxStorageWait, timeout-time.Since(began)))
	return slot
}

// windowTimeout returns how long heavy writes may wait now.
func (rt *Router) windowTimeout(ctx context.Context) time.Duration {
	timeout := maxWindowWait
	if rt.engine.HasOutage() || rt.cluster.CheckMajority() != nil {
		timeout = outageWindowWait
	}
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return timeout
}

// writeWeight returns the weight of the writes in some requests. It is at most that of one small batch,
// because a large request has its own admission, and must not fill the window for seconds.
func writeWeight(requests []message.Request) int {
	weight := 0
	for i := range requests {
		for _, args := range requests[i].Commands {
			weight += commandWriteWeight(args)
		}
	}
	return min(weight, limits.Small.Batch.Bytes)
}

func commandWriteWeight(args message.Args) int {
	if len(args) == 0 {
		return 0
	}
	if spec := command.Lookup(args[0]); spec == nil || !spec.Writes() {
		return 0
	}
	weight := commandWeight
	for _, arg := range args {
		weight += len(arg)
	}
	return weight
}
