package client

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// An operation on keys begins on a binary connection. If it has none, or its attempt fails, it continues
// over HTTP, which finds a working node. While all HTTP slots are taken, it uses a binary connection as
// soon as there is one. So a burst needs few connections, also on a new client or during a failover.

// crowdedBackoff is the average pause before the first retry on a binary connection. It grows with each retry.
const crowdedBackoff = 40 * time.Millisecond

// overBinary executes a batch on a binary connection. If done is false, the operation goes on over
// HTTP, and may already have its slot.
func (c *Client) overBinary(
	ctx context.Context, op *operation, key string, commands ...api.Command,
) (_ []api.Result, done bool, err error) {
	op.begin()
	var conn *binaryconn.Conn
	connect := func() bool {
		conn = c.binary.forBatch(op, key)
		return c.mayUse(ctx, op, conn)
	}
	for attempts := 1; fitsBinary(commands) && c.chooseBinary(ctx, op, connect); attempts++ {
		slot := conn.Window.Enter(ctx, batchBytes(commands), time.Until(c.deadline(ctx, op))/2)
		if ctx.Err() != nil {
			slot.Leave()
			break // HTTP reports that
		}
		x := exchange{conn: conn, database: c.database, batch: api.Batch{ID: op.id, Commands: commands}}
		repeatable := !op.write || op.id != nil
		c.binary.run(ctx, c.attemptEnd(ctx, op), repeatable, &x)
		slot.Leave()
		if x.err == nil {
			op.cluster.Bind(ctx)
			return x.results, true, nil
		}
		op.addr = conn.Addr
		op.conclude(x.failure(op.write))
		if !c.hasTimeToRetry(ctx, op) || !op.mayRetry(ctx, c.config.ShouldRetry) {
			_, err = op.result(ctx)
			return nil, true, err
		}
		op.large = op.turnsLarge()
		c.config.Logger.Debug("retrying", "endpoint", op.addr, "cause", op.cause)
		if op.large || c.transport.tryAdmit(op) {
			break
		}
		if !c.backOff(ctx, op, attempts) {
			_, err = op.result(ctx)
			return nil, true, err
		}
	}
	c.binary.fallBack(op)
	return nil, false, nil
}

// chooseBinary reports whether the next attempt uses binary connections, which connect looks up. If
// there are none, it waits for an HTTP slot, and then looks again.
func (c *Client) chooseBinary(ctx context.Context, op *operation, connect func() bool) bool {
	if connect() {
		return true
	}
	if c.transport.tryAdmit(op) {
		return false
	}
	if !c.transport.admit(ctx, op, c.deadline(ctx, op)) || !connect() {
		return false
	}
	op.releaseSlot()
	return true
}

// mayUse reports whether conn, which may be nil, leads to the operation's cluster. If the operation
// cannot run at all, HTTP reports why.
func (c *Client) mayUse(ctx context.Context, op *operation, conn *binaryconn.Conn) bool {
	if conn == nil || ctx.Err() != nil {
		return false
	}
	cluster, err := c.view.Use(ctx)
	return err == nil && conn.Cluster == cluster.UUID && op.enter(cluster) == nil
}

// backOff pauses after a failed attempt, and reports whether time is left for another.
func (c *Client) backOff(ctx context.Context, op *operation, attempts int) bool {
	pause := rand.N(2 * crowdedBackoff * time.Duration(attempts))
	pause = min(pause, time.Until(c.deadline(ctx, op)))
	return sleep.For(ctx, pause) == nil && c.hasTimeToRetry(ctx, op)
}

func (c *Client) hasTimeToRetry(ctx context.Context, op *operation) bool {
	left := time.Until(c.deadline(ctx, op))
	if op.write {
		return left >= minWriteTime
	}
	return left > 0
}

// deadline returns when an operation that is not large must end.
func (c *Client) deadline(ctx context.Context, op *operation) time.Time {
	end := op.began.Add(op.timeout(c.timeout))
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		return deadline
	}
	return end
}

// attemptEnd returns when an attempt that begins now must end.
func (c *Client) attemptEnd(ctx context.Context, op *operation) time.Time {
	end := c.deadline(ctx, op)
	if op.write {
		return end
	}
	if readEnd := time.Now().Add(c.config.ReadTimeout); readEnd.Before(end) {
		return readEnd
	}
	return end
}

// fitsBinary is false for batches that may be large requests. These go over HTTP.
func fitsBinary(commands []api.Command) bool {
	return len(commands) <= limits.Small.Batch.Commands && batchBytes(commands) <= limits.Small.Batch.Bytes
}

func batchBytes(commands []api.Command) int {
	size := 0
	for i := range commands {
		c := &commands[i]
		size += len(c.Key) + len(c.Value) + len(c.Op) + len(c.If) + len(c.Version)
	}
	return size
}
