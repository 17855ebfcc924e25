package client

import (
	"container/list"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

const (
	// baseSlots is how many slots a pool creates without delay.
	baseSlots = 16
	// growthInterval is how often a pool adds a slot while operations are waiting.
	growthInterval = 125 * time.Millisecond
	// overdueSlots is the size up to which a pool grows at once for operations that have waited for
	// half of their time.
	overdueSlots = 1024
	// outageAfter is how long all attempts must have failed before a pool stops that. More connections
	// would only burden a cluster that is down.
	outageAfter = 2 * time.Second
	// slotLifetime is how long an unused slot is kept. Its connections have closed by then.
	slotLifetime = 30 * time.Second
)

// slotPool limits the concurrent HTTP requests of a client, each of which needs a connection. A burst
// waits for a few slots. Lasting demand adds slots, so a slow link or a stalled partition cannot cap
// the throughput. It is safe for concurrent use.
//
// Invariant: free or waiting is empty.
type slotPool struct {
	view *clusterview.View

	mu  sync.Mutex
	all []*slot
	// free is a stack, so that a client with few requests keeps using the same connections.
	free []*slot
	// waiting has a chan *slot for each waiting operation, the oldest first.
	waiting list.List
	// growing is set while a call of grow is scheduled.
	growing bool
	// servedAt and failedAt are when the last attempts ended that the cluster has served, and has not.
	servedAt, failedAt time.Time
}

// slot is the right to have one request in flight. It has its own connection to each node: a shared
// [net/http.Transport] would dial for every request that begins while other dials are in progress.
type slot struct {
	pool       *slotPool
	conns      *clusterview.Transport
	releasedAt time.Time
}

// tryAcquire returns a slot, or nil if the caller would have to wait.
func (p *slotPool) tryAcquire() *slot {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.take()
}

// acquire waits for a slot. It returns nil if the context ends, which must have a deadline.
func (p *slotPool) acquire(ctx context.Context) *slot {
	p.mu.Lock()
	if s := p.take(); s != nil {
		p.mu.Unlock()
		return s
	}
	granted := make(chan *slot, 1)
	place := p.waiting.PushBack(granted)
	p.scheduleGrowth()
	p.mu.Unlock()

	deadline, _ := ctx.Deadline()
	overdue := time.NewTimer(time.Until(deadline) / 2)
	defer overdue.Stop()
	for {
		select {
		case s := <-granted:
			return s
		case <-overdue.C:
			p.mu.Lock()
			isOutage := p.failedAt.Sub(p.servedAt) > outageAfter
			if len(granted) == 0 && len(p.all) < overdueSlots && !isOutage {
				p.grant(place, p.add())
			}
			p.mu.Unlock()
			overdue.Reset(max(growthInterval, time.Until(deadline)/4)) // the outage may end
		case <-ctx.Done():
			p.mu.Lock()
			p.waiting.Remove(place)
			p.mu.Unlock()
			if len(granted) > 0 {
				(<-granted).release()
			}
			return nil
		}
	}
}

// record notes the verdict on an attempt that has used the slot.
func (s *slot) record(v verdict) {
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if v == succeeded || v == refused {
		p.servedAt = time.Now()
	} else {
		p.failedAt = time.Now()
	}
}

// release passes the slot to the operation that has waited longest.
func (s *slot) release() {
	p := s.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if oldest := p.waiting.Front(); oldest != nil {
		p.grant(oldest, s)
		return
	}
	s.releasedAt = time.Now()
	p.free = append(p.free, s)
}

// grow adds a slot for the newest waiter. The older ones may all be stuck on one stalled partition,
// and a request for another partition should not wait behind them.
func (p *slotPool) grow() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.growing = false
	if newest := p.waiting.Back(); newest != nil {
		p.grant(newest, p.add())
		p.scheduleGrowth()
	}
}

func (p *slotPool) closeIdleConnections() {
	p.mu.Lock()
	all := slices.Clone(p.all)
	p.mu.Unlock()
	for _, s := range all {
		s.conns.CloseIdleConnections()
	}
}

// The callers of the following methods hold the lock.

// take returns a slot that is available now, or nil. It first drops those that were not needed for long.
func (p *slotPool) take() *slot {
	for len(p.free) > 0 && time.Since(p.free[0].releasedAt) > slotLifetime {
		p.all = slices.DeleteFunc(p.all, func(s *slot) bool { return s == p.free[0] })
		p.free = p.free[1:]
	}
	if last := len(p.free) - 1; last >= 0 {
		s := p.free[last]
		p.free = p.free[:last]
		return s
	}
	if len(p.all) < baseSlots {
		return p.add()
	}
	return nil
}

func (p *slotPool) add() *slot {
	s := &slot{pool: p, conns: p.view.NewTransport()}
	p.all = append(p.all, s)
	return s
}

func (p *slotPool) grant(place *list.Element, s *slot) {
	granted := p.waiting.Remove(place).(chan *slot)
	granted <- s
}

func (p *slotPool) scheduleGrowth() {
	if !p.growing {
		p.growing = true
		time.AfterFunc(growthInterval, p.grow)
	}
}
