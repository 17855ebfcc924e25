package binaryconn

import (
	"context"
	"sync"
	"time"
)

const (
	// windowBytes limits the long requests that a client has in flight on one connection.
	windowBytes = 16 << 20
	// longRequest is the size from which a request counts towards that limit.
	longRequest = 32 << 10
	// slotTime is how long it counts at most, so that a stalled partition cannot block the others.
	slotTime = time.Second
)

// EnterWindow makes a long request wait until the connection has few others in flight. Otherwise a burst
// would exceed the node's memory for requests, and each rejected one would be sent twice.
//
// The wait also ends with the context, or half way to the deadline. The caller calls leave after the response.
func (c *Conn) EnterWindow(ctx context.Context, bytes int, deadline time.Time) (leave func()) {
	if bytes < longRequest {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	weight := int64(min(bytes, windowBytes))
	if c.window.Acquire(ctx, weight) != nil {
		return func() {}
	}
	release := sync.OnceFunc(func() { c.window.Release(weight) })
	expiry := time.AfterFunc(slotTime, release)
	return func() {
		expiry.Stop()
		release()
	}
}
