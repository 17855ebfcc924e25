package clusterview

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
	"weak"
)

const (
	// pollInterval is how long a client may take to notice that its proxy leads to another cluster.
	pollInterval = time.Second
	// idleInterval applies after idleRounds polls without a request. An idle client must keep polling,
	// because all nodes that it knows may be replaced before its next request.
	idleInterval = 5 * time.Second
	idleRounds   = 60
	// checkSpacing is the least time between two checks that failed requests cause.
	checkSpacing = 250 * time.Millisecond
)

// poller runs the polls and checks of a view in the background. Between them it has only timers, which
// hold the view weakly. So a client that is dropped without Close is still collected, and stops polling.
type poller struct {
	view weak.Pointer[View]
	// used is set if a request has begun since the last poll.
	used atomic.Bool

	mu sync.Mutex
	// run is nil while the poller is stopped.
	run *pollerRun
}

// pollerRun is the state of a poller from a start to the next stop. The poller's lock protects it.
type pollerRun struct {
	ctx     context.Context
	cancel  context.CancelFunc
	working sync.WaitGroup
	// checkPending is set from the request for a check until its end. nextCheck is the earliest time for another.
	checkPending bool
	nextCheck    time.Time
}

func newPoller(v *View) *poller { return &poller{view: weak.Make(v)} }

func (p *poller) markUsed() {
	if !p.used.Load() { // concurrent requests would contend for a store
		p.used.Store(true)
	}
}

// start begins to poll, unless the poller already runs.
func (p *poller) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.run == nil {
		ctx, cancel := context.WithCancel(context.Background())
		p.run = &pollerRun{ctx: ctx, cancel: cancel}
		p.schedulePoll(p.run, 0, 0)
	}
}

// stop interrupts the work in progress, and waits for it.
func (p *poller) stop() {
	p.mu.Lock()
	run := p.run
	p.run = nil
	p.mu.Unlock()
	if run != nil {
		run.cancel()
		run.working.Wait()
	}
}

// schedulePoll schedules one poll, which schedules the next. lastUsed is the last round with a request.
func (p *poller) schedulePoll(run *pollerRun, round, lastUsed int) {
	if p.used.Swap(false) {
		lastUsed = round
	}
	interval := pollInterval
	if round-lastUsed > idleRounds {
		interval = idleInterval
	}
	p.after(run, interval, func(v *View) {
		v.poll(run.ctx, round)
		p.schedulePoll(run, round+1, lastUsed)
	})
}

// checkSoon schedules a full check, unless one is pending. It does not block.
func (p *poller) checkSoon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	run := p.run
	if run == nil || run.checkPending {
		return
	}
	run.checkPending = true
	p.after(run, max(0, time.Until(run.nextCheck)), func(v *View) {
		v.check(run.ctx)
		p.mu.Lock()
		defer p.mu.Unlock()
		run.checkPending = false
		run.nextCheck = time.Now().Add(checkSpacing)
	})
}

// after calls work after a delay, unless the run has ended or the view was collected by then.
func (p *poller) after(run *pollerRun, delay time.Duration, work func(*View)) {
	time.AfterFunc(delay, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.run != run {
			return // before Value, which can block during a garbage collection, and so outlast the client
		}
		if v := p.view.Value(); v != nil {
			run.working.Go(func() { work(v) })
		}
	})
}
