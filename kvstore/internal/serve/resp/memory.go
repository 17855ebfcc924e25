package resp

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/window"
)

const (
	// maxHeld limits the memory of the responses that one client has not sent yet. The last one may exceed it.
	maxHeld = 8 << 20
	// minCommandBytes is the size up to which a node reads a command, however little memory it has. MGET and
	// DEL can run in parts, so they may exceed the limits of a request.
	minCommandBytes = 16 << 20
)

// memoryAccount counts the memory of one connection, and does admission control for its input and
// replies. Ordinary amounts count towards the node's quotas and [Options.MaxMemory]. For anything
// beyond, the account turns to [largeRequests].
type memoryAccount struct {
	client *client
	// held is the memory of the responses that are not encoded yet, in bytes.
	held int
	// replyClaim is the connection's part of [Options.Quota], and inputClaim that of [Options.InputQuota].
	replyClaim, inputClaim memory.Claim
	// large is nil until the connection has a large command, transaction or reply.
	large *largeRequests
	// slot is nil unless the connection has heavy writes in flight.
	slot *window.Slot

	// mu guards the fields below, which other goroutines use for CLIENT LIST and for eviction.
	mu sync.Mutex
	// counted is the connection's part of [Server.memory]. total also includes its share of the pool.
	counted, total int
	// waitingSince is when the server began to wait for the client, and zero while it does not wait.
	waitingSince time.Time
	// removed is set once the connection no longer counts towards [Server.memory].
	removed bool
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
	return input.Limit{Bytes: max(c.server.opts.Limits.Arguments, minCommandBytes), Args: input.MaxArgs}
}

// admitInput waits until there is memory for the next read. It returns false if the server stops first.
func (m *memoryAccount) admitInput() bool {
	c := m.client
	m.claimInput()
	if c.in.Large() || m.inLargeTransaction() {
		return largeRequestsOf(c).admitInput()
	}
	m.releaseShare()
	return true
}

// claimInput takes the memory of the arriving command and its transaction from the input quota. If that
// is used up, they count as large, so the client waits for the pool.
func (m *memoryAccount) claimInput() {
	c := m.client
	bytes := c.in.Expected() + c.features.transactionMemory()
	if m.shareBytes() > 0 {
		bytes = 0
	}
	c.in.Scarce = !m.inputClaim.TrySet(bytes)
	if t := c.features.transaction; t != nil && c.in.Scarce {
		t.overQuota = true
	}
}

// claimReadAhead takes memory for a long pipeline from the input quota, if that has plenty.
func (m *memoryAccount) claimReadAhead(bytes int) bool {
	return m.inputClaim.TrySetOptional(bytes + m.client.features.transactionMemory())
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
	if m.large != nil {
		m.large.correctShare()
	}
}

// releaseReplies records that all responses are encoded, and frees the memory that they held.
func (m *memoryAccount) releaseReplies() {
	m.leaveWindow()
	m.held = 0
	m.replyClaim.Release()
	if !m.inLargeCommand() && !m.inLargeTransaction() {
		m.releaseShare()
	}
}

// collect counts a part of a reply that is collected in parts, as that of KEYS is. It returns an
// error if the reply does not fit.
func (m *memoryAccount) collect(bytes int) error { return m.collectAndReserve(bytes, 0) }

// collectAndReserve is like collect, and also reserves memory for the next part. The memory comes from the
// quota. If that is used up or the reply has become large, the client waits for a share of the pool.
func (m *memoryAccount) collectAndReserve(bytes, next int) error {
	m.held += bytes
	if err := m.client.server.checkCollected(m.held); err != nil {
		return err
	}
	fitsQuota := m.held <= maxHeld && m.shareBytes() == 0 && m.replyClaim.TrySet(m.held+next)
	if !fitsQuota {
		if err := largeRequestsOf(m.client).reserve(next); err != nil {
			return err
		}
		m.replyClaim.Release()
	}
	m.record(time.Time{})
	return nil
}

func (m *memoryAccount) inLargeCommand() bool { return m.large != nil && m.large.executing }

func (m *memoryAccount) inLargeTransaction() bool {
	t := m.client.features.transaction
	return t != nil && t.isLarge()
}

// shareBytes returns how much of the connection's memory comes from the pool.
func (m *memoryAccount) shareBytes() int {
	if m.large == nil {
		return 0
	}
	return m.large.share.Bytes()
}

// releaseShare returns that memory to the pool.
func (m *memoryAccount) releaseShare() {
	if m.large != nil {
		m.large.share.Set(0)
	}
}

// leaveWindow frees the connection's slot in the write window. That happens with the responses, and before
// any wait for the client or for memory.
func (m *memoryAccount) leaveWindow() {
	m.slot.Leave()
	m.slot = nil
}

// usage returns all memory that the connection uses, in bytes.
func (m *memoryAccount) usage() int {
	c := m.client
	buffers := c.in.Memory() + c.conn.backlog.memory() + c.out.memory()
	return buffers + m.held + len(c.name) + c.features.memory()
}

// beginTransfer records that the server now waits for the client to send or to read. A client that
// stalls meanwhile may be evicted.
func (m *memoryAccount) beginTransfer(now time.Time) {
	m.record(now)
	if m.large != nil {
		m.large.share.BeginTransfer()
	}
}

// endTransfer records that this wait is over, and how many bytes the client has sent or read.
func (m *memoryAccount) endTransfer(bytes int) {
	if m.large != nil {
		m.large.share.EndTransfer(bytes)
	}
	m.endWait()
}

// record shows other goroutines the current usage, and since when the server waits for the client.
// It evicts stalled clients if the server exceeds its limit.
func (m *memoryAccount) record(waitingSince time.Time) {
	m.leaveWindow()
	server := m.client.server
	total := m.usage()
	counted := max(0, total-m.shareBytes())
	m.mu.Lock()
	m.total = total
	if !m.removed && counted != m.counted {
		server.memory.Add(int64(counted - m.counted))
		m.counted = counted
	}
	m.waitingSince = waitingSince
	m.mu.Unlock()
	if counted > input.KeptBuffer && server.overLimit() {
		server.evictStalled()
	}
}

func (m *memoryAccount) endWait() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waitingSince = time.Time{}
}

// close releases all memory, after the connection has ended.
func (m *memoryAccount) close() {
	m.remove()
	m.leaveWindow()
	m.releaseShare()
	m.replyClaim.Release()
	m.inputClaim.Release()
}

// Any goroutine may call the following methods.

// stalled reports whether the server waits for a client that holds much memory, and since when.
func (m *memoryAccount) stalled() (since time.Time, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.waitingSince, !m.waitingSince.IsZero() && m.counted > input.KeptBuffer
}

// recorded returns the usage at the last [memoryAccount.record].
func (m *memoryAccount) recorded() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.total
}

// remove stops counting the connection towards [Server.memory].
func (m *memoryAccount) remove() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.client.server.memory.Add(-int64(m.counted))
	m.counted = 0
	m.removed = true
}
