package binaryapi

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/window"
)

// admitWrites makes a heavy write of a client wait for the node's window. The client's timeout is already
// running, so the wait counts towards it.
func (c *client) admitWrites(caller *route.Caller, r *binaryconn.Incoming) *window.Slot {
	if c.fromPeer || r.Size < window.Heavy {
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
