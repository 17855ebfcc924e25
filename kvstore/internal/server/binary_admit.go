package server

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// taskBytes is the memory of a request beside its data.
const taskBytes = 16 << 10

// stepHeaderBytes is how much of a transaction's step stands for its key. That spreads the steps over the
// partitions without hashing their values.
const stepHeaderBytes = 32

// costOf returns the partition whose budget a request uses, and how many bytes it counts.
//
// A write is copied several times on its way to the disk. A node with little memory has no reserve for
// those copies, so there the data count up to four times.
func costOf(r *binaryconn.Incoming, router *route.Router) (part, size int) {
	if r.Size > limits.Small.Arguments {
		return admission.LargePartition, taskBytes + r.Size // the router admits only a few at a time
	}
	part = admission.NoPartition
	if len(r.Commands) > 0 && len(r.Commands[0]) > 1 {
		key := r.Commands[0][1]
		if txn.IsStep(r.Request) {
			key = key[:min(len(key), stepHeaderBytes)]
		}
		part, _ = router.Partition(key) // the router reports the error when it runs the request
	}
	return part, taskBytes + r.Size*(memory.MaxBuffers/router.Admission().Partitions.Limit())
}

// admitWrites makes a heavy write of a client wait for the node's window. The client's timeout is already
// running, so the wait counts towards it.
func (c *client) admitWrites(caller *route.Caller, r *binaryconn.Incoming) *admission.Slot {
	if c.fromPeer || r.Size < admission.Heavy {
		return nil
	}
	router := c.server.core.Router
	if caller.Timeout == 0 {
		return router.AdmitWrites(caller.Context, caller.Task, r.Request)
	}
	deadline := time.Now().Add(caller.Timeout)
	ctx, cancel := context.WithDeadline(caller.Context, deadline)
	defer cancel()
	slot := router.AdmitWrites(ctx, caller.Task, r.Request)
	caller.Timeout = max(time.Until(deadline), time.Nanosecond) // 0 would be the default
	return slot
}
