package resp

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxHeld limits the memory of the responses that one client has not sent yet. The last one may exceed it.
	maxHeld = 8 << 20
	// minCommandBytes is the size up to which a node reads a command, however little memory it has. MGET and
	// DEL can run in parts, so they may exceed the limits of a request.
	minCommandBytes = 16 << 20
)

// memoryAccount counts the memory of one connection, and takes it through the steps of its reservation.
// Ordinary amounts count towards the node's quotas and [Options.MaxMemory]. Anything beyond comes from the
// pool, for which the client may have to wait.
type memoryAccount struct {
	client      *client
	reservation admission.Reservation
	// held is the memory of the responses that are not encoded yet, in bytes.
	held int
	// scratch has the reply of the current command, if that is a plain read.
	scratch message.Scratch
	// exempt is how many bytes do not count towards [Options.MaxMemory], because another limit covers them.
	exempt int
	// inLargeCommand is set between beginLargeCommand and endLargeCommand.
	inLargeCommand bool
	// recorded is the usage at the last [memoryAccount.record]. Any goroutine may read it.
	recorded atomic.Int64
}

// inputLimit returns how large the next command may be.
func (m *memoryAccount) inputLimit() input.Limit {
	c := m.client
	if c.needsLogin() {
		return input.Limit{Bytes: input.ReadBuffer, Args: input.ReadBuffer / input.ArgBytes}
	}
	if t := c.features.transaction; t != nil {
		return t.inputLimit()
	}
	return input.Limit{Bytes: max(c.server.opts.Admission.Limits.Arguments, minCommandBytes), Args: input.MaxArgs}
}

// admitInput waits until there is memory for the next read. It returns false if the server stops first.
func (m *memoryAccount) admitInput() bool {
	c := m.client
	m.claimInput()
	if !c.in.Large() && !m.inLargeTransaction() {
		m.reservation.ReleasePool()
		return true
	}
	m.record()
	began := time.Now()
	admitted := m.reservation.AwaitInput(c.in.Needs()+c.features.transactionMemory(), m.sleepFor(never))
	c.activity.inputDelay += time.Since(began)
	return admitted
}

// claimInput takes the memory of the arriving command and its transaction from the input quota. If that
// is used up, they count as large, so the client waits for the pool.
func (m *memoryAccount) claimInput() {
	c := m.client
	bytes := c.in.Expected() + c.features.transactionMemory()
	if m.reservation.Pooled() > 0 {
		bytes = 0
	}
	c.in.Scarce = !m.reservation.TryInput(bytes)
	if t := c.features.transaction; t != nil && c.in.Scarce {
		t.overQuota = true
	}
}

// claimReadAhead takes memory for a long pipeline from the input quota, if that has plenty.
func (m *memoryAccount) claimReadAhead(bytes int) bool {
	return m.reservation.TryReadAhead(bytes + m.client.features.transactionMemory())
}

// beginLargeCommand lets a command that takes some bytes run alone, outside any pipeline. It leaves the
// event loop, because even to look at a million arguments would delay the other clients.
func (m *memoryAccount) beginLargeCommand(bytes int) {
	c := m.client
	c.caller.Task.Leave()
	m.inLargeCommand = true
	c.features.drainPipeline()
	m.hold(bytes)
}

// endLargeCommand sends the response if it is still queued, frees the command, and returns to the event loop.
func (m *memoryAccount) endLargeCommand() {
	c := m.client
	c.features.drainPipeline()
	m.inLargeCommand = false
	c.single[0] = nil
	m.releaseReplies()
	c.caller.Task.Return()
}

// admitLarge implements [route.Caller.BeforeLarge]. The size of the reply is not known yet, so the
// client waits for as much memory as most large replies take.
func (m *memoryAccount) admitLarge() error {
	return m.reserve(max(m.client.server.opts.Admission.Limits.Arguments/2, limits.MaxValue))
}

// reserve waits until the pool covers the connection's current usage and some more bytes.
func (m *memoryAccount) reserve(more int) error {
	m.record()
	defer m.client.meter.Trace.Since(trace.Admission, time.Now())
	if !m.reservation.AwaitLarge(m.usage()+more, m.sleepFor(txn.LargeTimeout)) {
		return admission.ErrNoRoom
	}
	return nil
}

// sleepFor returns how the client waits for the pool. It gives up after the timeout, or if the server stops.
func (m *memoryAccount) sleepFor(timeout time.Duration) admission.Sleep {
	c := m.client
	deadline := time.Now().Add(timeout)
	return func() bool { return !c.conn.stopping.Load() && c.caller.Task.Await(c.caller.Context, deadline) }
}

// lendScratch lets the next request build its reply in reused memory, until [memoryAccount.releaseScratch]. No
// response may be queued, so that this one is encoded at once.
func (m *memoryAccount) lendScratch() { m.client.caller.Scratch = &m.scratch }

// releaseScratch follows the end of each command.
func (m *memoryAccount) releaseScratch() {
	m.client.caller.Scratch = nil
	m.scratch.Release()
}

// hold counts memory that a response keeps until [memoryAccount.releaseReplies].
func (m *memoryAccount) hold(bytes int) { m.held += bytes }

// full reports whether the connection must send its responses before it starts more requests.
func (m *memoryAccount) full() bool { return m.held >= maxHeld }

// countReply counts a reply that is about to be encoded. A list or a long value stays in memory
// for as long as the client takes to read it.
func (m *memoryAccount) countReply(r *reply) {
	if r.Items != nil || len(r.Bytes) > longValue {
		m.held = max(m.held, message.Size(*r))
	}
	if m.reservation.Pooled() > 0 && m.client.features.transaction == nil {
		m.reservation.HoldResponse(m.usage()) // in place of the estimate
	}
}

// releaseReplies records that all responses are encoded, and frees the memory that they held.
func (m *memoryAccount) releaseReplies() {
	m.reservation.LeaveWindow()
	m.held = 0
	m.reservation.Replies().Release()
	if !m.inLargeCommand && !m.inLargeTransaction() {
		m.reservation.ReleasePool()
	}
}

// collect counts a part of a reply that is collected in parts, as that of KEYS is. It returns an
// error if the reply does not fit.
func (m *memoryAccount) collect(bytes int) error { return m.collectAndReserve(bytes, 0) }

// collectAndReserve is like collect, and also reserves memory for the next part. The memory comes from the
// quota. If that is used up or the reply has become large, the client waits for the pool.
func (m *memoryAccount) collectAndReserve(bytes, next int) error {
	m.held += bytes
	if err := m.client.server.checkCollected(m.held); err != nil {
		return err
	}
	fitsQuota := m.held <= maxHeld && m.reservation.Pooled() == 0 && m.reservation.Replies().TrySet(m.held+next)
	if !fitsQuota {
		if err := m.reserve(next); err != nil {
			return err
		}
		m.reservation.Replies().Release()
	}
	m.reservation.LeaveWindow()
	m.record()
	return nil
}

func (m *memoryAccount) inLargeTransaction() bool {
	t := m.client.features.transaction
	return t != nil && t.isLarge()
}

// usage returns all memory that the connection uses, in bytes.
func (m *memoryAccount) usage() int {
	c := m.client
	buffers := c.in.Memory() + c.conn.backlog.memory() + c.out.memory()
	return buffers + m.held + len(c.name) + c.features.memory()
}

// beginTransfer records that the server now waits for the client to send or to read. A client that
// falls behind meanwhile may be evicted.
func (m *memoryAccount) beginTransfer() {
	m.reservation.LeaveWindow()
	m.reservation.BeginTransfer()
	m.record()
}

// endTransfer records that this wait is over, and how many bytes the client has sent or read.
func (m *memoryAccount) endTransfer(bytes int) { m.reservation.EndTransfer(bytes) }

// noteProgress records that the client has sent or read some bytes, and that the wait goes on.
func (m *memoryAccount) noteProgress(bytes int) {
	m.endTransfer(bytes)
	m.beginTransfer()
}

// record publishes the current usage. It evicts clients if the server exceeds its limit.
func (m *memoryAccount) record() {
	total := m.usage()
	m.recorded.Store(int64(total))
	m.reservation.SetBuffered(max(0, total-m.reservation.Pooled()-m.exempt))
	m.reservation.EnforceBuffers()
}

// Wake implements [admission.Client].
func (m *memoryAccount) Wake() { m.client.caller.Task.Wake() }

// Evict implements [admission.Client].
func (m *memoryAccount) Evict() {
	c := m.client
	if wasOpen := c.conn.raw.Close() == nil; wasOpen {
		c.warn("closing a RESP client to free memory: it reads its answers or sends its command too slowly")
	}
}
