package resp

import (
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file handles large commands, transactions and replies. Their memory does not count towards
// [Options.MaxMemory], beyond which the server closes clients. It comes from a pool for which the clients
// wait: see package pool. A client holds its share from the time at which its input turns out to be
// large, or its request is about to run as a large one, until it has been sent the reply.

// minCommandBytes is the size up to which a node reads a command, however little memory it has. MGET and
// DEL can run in parts, so they may exceed the limits of a request.
const minCommandBytes = 16 << 20

// inputLimit returns how large the next command may be.
func (c *client) inputLimit() input.Limit {
	if c.needsLogin() {
		return input.Limit{Bytes: input.ReadBuffer, Args: input.ReadBuffer / input.ArgBytes}
	}
	bytes := c.server.opts.Limits.Arguments
	if c.transaction != nil {
		// enqueue refuses the small commands that do not fit, so that EXEC and DISCARD still pass.
		return input.Limit{Bytes: max(bytes-c.transaction.bytes, input.KeptBuffer), Args: input.MaxArgs}
	}
	return input.Limit{Bytes: max(bytes, minCommandBytes), Args: input.MaxArgs}
}

// errSkipped returns the answer to a command that the reader has skipped with err.
func (c *client) errSkipped(err error) refusal {
	bytes := c.server.opts.Limits.Arguments
	switch {
	case c.needsLogin():
		return command.Limit + "the command is too large: send AUTH first"
	case err == input.ErrLongArgument: //nolint:errorlint // it is never wrapped
		return refusal(fmt.Sprintf(command.Limit+"the command is too large: a value may have at most %d bytes", limits.MaxValue))
	case c.transaction != nil:
		return c.server.errTransactionBytes(c.transaction.bytes + c.in.SkippedBytes())
	default:
		text := fmt.Sprintf("the command is too large: its arguments may have at most %d bytes in total", bytes)
		return c.server.errLimit(text, c.in.SkippedBytes(), limits.Large.Arguments)
	}
}

// errTransactionBytes returns the error for a transaction whose arguments have at least some bytes.
func (s *Server) errTransactionBytes(bytes int) refusal {
	text := fmt.Sprintf("the transaction is too large: its arguments may have at most %d bytes in total: "+splitTransaction, s.opts.Limits.Arguments)
	return s.errLimit(text, bytes, limits.Large.Arguments)
}

// errLimit returns the error for a limit that depends on the memory of the node. needed and usual are as in
// [message.ExplainLimit].
func (s *Server) errLimit(text string, needed, usual int) refusal {
	e := message.ExplainLimit(s.opts.Limits, api.Errorf(api.CodeTooLarge, "%s", text), needed, usual)
	return refusal(command.Limit + e.Message)
}

// largeMemory returns the memory of a command that is large, or of the large transaction that it
// executes. It returns 0 for any other command.
func (c *client) largeMemory(a args) int {
	if c.transaction == nil || !command.Is(a[0], "EXEC") {
		return c.in.Owned()
	}
	if c.transaction.memory+c.watched.memory() <= input.LargeCommand {
		return 0
	}
	return c.transaction.memory + c.watched.memory()
}

// executeLarge executes such a command outside any pipeline, and sends its answer. It leaves the event
// loop for that, because even to look at a million arguments would delay the other clients.
func (c *client) executeLarge(a args, memory int) {
	c.caller.Task.Leave()
	defer c.caller.Task.Return()
	c.executesLarge = true
	c.settle()
	c.held += memory
	c.executeWithMap(a)
	c.settle()
	c.executesLarge = false
	c.single[0] = nil
	c.dropHeld()
}

// dropHeld records that all answers are encoded, and so frees their claim and their share of the pool.
func (c *client) dropHeld() {
	c.held = 0
	c.claim.Release()
	if !c.executesLarge && !c.transaction.isLarge() {
		c.share.Set(0)
	}
}

// awaitRoomForInput waits until the client may read on. It returns false if the server stops first.
func (c *client) awaitRoomForInput() bool {
	c.claimInput()
	if !c.in.Large() && !c.transaction.isLarge() {
		c.share.Set(0)
		return true
	}
	bytes := c.in.Needs()
	if c.transaction != nil {
		bytes += c.transaction.memory
	}
	return c.awaitShare(bytes, never)
}

// claimInput takes the memory of the arriving command and its transaction from the input quota. If that
// is used up, they count as large, so the client waits for the pool.
func (c *client) claimInput() {
	bytes := c.in.Expected()
	if c.transaction != nil {
		bytes += c.transaction.memory
	}
	if c.share.Bytes() > 0 {
		bytes = 0
	}
	c.in.Scarce = !c.inputClaim.TrySet(bytes)
	if c.in.Scarce && c.transaction != nil {
		c.transaction.overQuota = true
	}
}

var errNoRoom = api.Errorf(api.CodeUnavailable,
	"the request is large, and has waited too long for the memory that other large requests use, so it was not executed: retry")

// awaitRoomForReply implements [route.Caller.BeforeLarge]. The size of the reply is not known yet, so
// the client waits for as much as most large replies take. [client.send] then corrects its share.
func (c *client) awaitRoomForReply() error {
	expected := max(c.server.opts.Limits.Arguments/2, limits.MaxValue)
	if !c.awaitShare(c.memory()+expected, txn.LargeTimeout) {
		return errNoRoom
	}
	return nil
}

// awaitShare waits until the client has a share of some bytes. It returns false after the timeout, or if
// the server stops.
func (c *client) awaitShare(bytes int, timeout time.Duration) bool {
	deadline := time.Now().Add(timeout)
	return c.share.Await(bytes, func() bool {
		c.conn.account(time.Time{})
		return !c.conn.stopping.Load() && c.caller.Task.Await(c.caller.Context, deadline)
	})
}

// Wake implements [pool.Client].
func (c *client) Wake() { c.caller.Task.Wake() }

// Evict implements [pool.Client].
func (c *client) Evict() {
	c.conn.raw.Close()
	c.warn("closing a RESP client to free memory: it has stalled in a large command or answer, and other clients wait")
}
