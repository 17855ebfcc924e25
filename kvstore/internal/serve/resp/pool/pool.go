// Package pool limits the memory for the large commands and replies of a node's Redis clients.
//
// A client asks for a larger share of the pool before it reads the next part of a large command, and
// before it starts a request that may have a large reply. If the pool has no room, the client waits. The
// server does not read from its connection meanwhile, so TCP slows the sender down.
//
// Half-read commands could fill the pool, and each would then wait for the others. So one client at a
// time may overdraw: its share does not count, and grows without a wait. That client can always finish,
// and then the next one overdraws. The memory is thus at most the limit plus that of one client.
//
// A client that stalls would keep its share from the others. So while one waits, the pool closes those
// that have fallen behind.
package pool

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// A client with a share should send or read minRate bytes a second while the server waits for it. It
	// has stalled if it is more than Patience behind that rate, for example after Patience of silence.
	minRate  = 256 << 10
	Patience = 2 * time.Second
)

// Pool is the memory that the shares come from. It is safe for concurrent use.
//
// Invariant: used is the sum of the bytes of all holders except overdrawn.
type Pool struct {
	limit int

	mu        sync.Mutex
	used      int
	holders   map[*Share]struct{}
	overdrawn *Share
	// waiting are the shares that want to grow, sorted by their tickets. Only the first one may.
	waiting []*Share
	tickets uint64
}

// New returns a pool of some bytes.
func New(limit int) *Pool { return &Pool{limit: limit, holders: map[*Share]struct{}{}} }

// Bytes returns the sum of all shares.
func (p *Pool) Bytes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.overdrawn != nil {
		return p.used + p.overdrawn.bytes
	}
	return p.used
}

// Client is the connection that has a share. Any goroutine may call its methods. They must not block.
type Client interface {
	// Wake ends the sleep in [Share.Await].
	Wake()
	// Evict closes the connection, which then releases its share.
	Evict()
}

// Share is the part of a pool that one client holds. Only that client calls its methods. They change its
// fields under the lock of the pool, so the client itself may read them without the lock.
type Share struct {
	pool   *Pool
	client Client
	bytes  int
	// ticket is the client's position in the order of arrival, from its first wait until it releases the
	// share. So a command that is half read goes before one that has not begun.
	ticket uint64
	// lag is how far the client is behind [minRate]. since is when the server began to wait for it, or
	// zero if the server does not wait.
	lag   time.Duration
	since time.Time
	// evicted is set by other clients, so even its own client reads it only under the lock.
	evicted bool
}

// NewShare returns an empty share. The client must release it at the end.
func (p *Pool) NewShare(client Client) Share { return Share{pool: p, client: client} }

// Bytes returns the size of the share.
func (s *Share) Bytes() int { return s.bytes }

// Await changes the size of the share, and waits if the pool has no room for that. It calls sleep between
// its attempts, which must return several times a second. Await gives up and returns false if sleep does.
func (s *Share) Await(bytes int, sleep func() bool) bool {
	if bytes <= s.bytes {
		s.Set(bytes)
		return true
	}
	s.enqueue()
	defer s.dequeue()
	for !s.tryGrow(bytes) {
		if !sleep() {
			return false
		}
	}
	return true
}

func (s *Share) enqueue() {
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.bytes == 0 {
		p.tickets++
		s.ticket = p.tickets
	}
	at, _ := slices.BinarySearchFunc(p.waiting, s, func(a, b *Share) int { return cmp.Compare(a.ticket, b.ticket) })
	p.waiting = slices.Insert(p.waiting, at, s)
}

func (s *Share) dequeue() {
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = slices.DeleteFunc(p.waiting, func(other *Share) bool { return other == s })
	p.wakeFirst()
}

// tryGrow gives a waiting share its new size, and reports whether it could.
func (s *Share) tryGrow(bytes int) bool {
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endOverdraft()
	switch {
	case s == p.overdrawn:
	case s != p.waiting[0]:
		return false
	case p.used-s.bytes+bytes <= p.limit:
	case p.overdrawn == nil:
		p.used -= s.bytes
		p.overdrawn = s
	default:
		p.evictSlowest()
		return false
	}
	p.resize(s, bytes)
	return true
}

// Set changes the size of the share without a wait, even if the pool has no room. It is for memory that
// the client already has, such as a reply. The size 0 releases the share.
func (s *Share) Set(bytes int) {
	if bytes == s.bytes {
		return
	}
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resize(s, bytes)
	if p.used > p.limit {
		p.evictSlowest()
	}
	p.wakeFirst()
}

// BeginTransfer records that the server now waits for the client to send or to read.
func (s *Share) BeginTransfer() {
	if s.bytes == 0 {
		return
	}
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	s.since = time.Now()
}

// EndTransfer records that this wait is over, and how many bytes the client has sent or read.
func (s *Share) EndTransfer(bytes int) {
	if s.bytes == 0 {
		return
	}
	s.pool.mu.Lock()
	defer s.pool.mu.Unlock()
	earned := time.Duration(bytes) * time.Second / minRate
	s.lag = max(0, s.lagAt(time.Now())-earned)
	s.since = time.Time{}
}

// The caller of the following methods holds the lock of the pool.

func (s *Share) lagAt(now time.Time) time.Duration {
	if s.since.IsZero() {
		return s.lag
	}
	return s.lag + now.Sub(s.since)
}

func (p *Pool) resize(s *Share, bytes int) {
	if s != p.overdrawn {
		p.used += bytes - s.bytes
	}
	s.bytes = bytes
	if bytes > 0 {
		p.holders[s] = struct{}{}
		return
	}
	delete(p.holders, s)
	s.lag = 0
	s.since = time.Time{}
	if s == p.overdrawn {
		p.overdrawn = nil
	}
}

// endOverdraft counts the overdrawn share again if it fits now, so that another one can overdraw.
func (p *Pool) endOverdraft() {
	if s := p.overdrawn; s != nil && p.used+s.bytes <= p.limit {
		p.used += s.bytes
		p.overdrawn = nil
	}
}

func (p *Pool) wakeFirst() {
	if len(p.waiting) > 0 {
		p.waiting[0].client.Wake()
	}
}

// evictSlowest closes the client that has stalled longest, if there is one. It looks only at clients for
// which the server waits now. It closes none while an earlier one has yet to release its share.
func (p *Pool) evictSlowest() {
	var slowest *Share
	longest := Patience
	now := time.Now()
	for s := range p.holders {
		if s.since.IsZero() {
			continue
		}
		if s.evicted {
			return
		}
		if lag := s.lagAt(now); lag > longest {
			slowest = s
			longest = lag
		}
	}
	if slowest != nil {
		slowest.evicted = true
		slowest.client.Evict()
	}
}
