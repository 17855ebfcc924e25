package timing

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Loop decides when requests start.
//
// In a closed loop, each sender starts a request when its last one has ended. An open loop starts
// requests at a fixed rate, each on the first idle sender. If all are busy, the request waits, and its
// latency includes that wait. Leaving the wait out is known as coordinated omission.
type Loop struct {
	// Rate is the requests per second of an open loop, and 0 for a closed loop.
	Rate float64
	// Ramp is the time in which the rate, or the number of senders, grows from zero.
	Ramp time.Duration
	// End is the time since the start after which no request of an open loop is due. The default is [Forever].
	End time.Duration
	// Sleep waits for at most a few milliseconds. The default is more precise than Go's timers, but
	// does not work on virtual time.
	Sleep func(time.Duration)
}

// Forever is longer than any run.
const Forever = 10 * 365 * 24 * time.Hour

// Sender executes the request with a number, which was due at the given time. Requests are numbered
// from 0. It returns false if it cannot send any more.
type Sender func(number uint64, due time.Time) (more bool)

// Offer describes what a loop has sent, and how punctually.
type Offer struct {
	// Sent is the number of requests that were started. Unsent is the number of
	// requests that were due before the end but not started.
	Sent, Unsent uint64
	// OnTime is the planned duration of an open loop, divided by the time after which
	// the last request was started. It is at most 1.
	OnTime float64
	// Late is how late requests started although a sender was idle.
	Late Latencies
}

// Run runs each sender in a goroutine of its own until stop is closed, and then waits for the requests
// in flight. start is the time when the first request is due.
func (l Loop) Run(ctx context.Context, start time.Time, stop <-chan struct{}, senders []Sender) Offer {
	if l.Rate == 0 {
		return l.closed(stop, senders)
	}
	if l.Sleep == nil {
		l.Sleep = pause
	}
	return openLoop{l, start}.run(ctx, stop, senders)
}

// closed runs a closed loop until stop is closed.
func (l Loop) closed(stop <-chan struct{}, senders []Sender) Offer {
	var (
		next    atomic.Uint64
		running sync.WaitGroup
	)
	for i, send := range senders {
		running.Go(func() {
			more := Wait(stop, l.Ramp*time.Duration(i)/time.Duration(len(senders)))
			for more && !isClosed(stop) {
				more = send(next.Add(1)-1, time.Now())
			}
		})
	}
	running.Wait()
	return Offer{Sent: next.Load()}
}

// openLoop is one run of an open loop.
type openLoop struct {
	Loop
	start time.Time
}

// arrival is an operation that is due.
type arrival struct {
	number   uint64
	intended time.Time
	// free is true if a client was idle when the operation was due.
	free bool
}

const (
	// queued is how many operations can wait for a client in the queue. If the
	// queue is full, further operations wait outside. They still count from the
	// time when they were due.
	queued = 4096
	// closing is how long after the end the loop still starts operations that were
	// due before the end.
	closing = time.Second
	// coarse is the assumed precision of Go's timers.
	coarse = 2 * time.Millisecond
)

// run runs the loop until its time is over or stop is closed.
func (l openLoop) run(ctx context.Context, stop <-chan struct{}, senders []Sender) Offer {
	queue := make(chan arrival, queued)
	var (
		o       Offer
		took    time.Duration
		mu      sync.Mutex
		idle    atomic.Int64
		unsent  atomic.Uint64
		end     atomic.Int64 // planned end of the load, in nanoseconds since the start
		running sync.WaitGroup
	)
	end.Store(int64(cmp.Or(l.End, Forever)))
	for _, send := range senders {
		running.Go(func() {
			var last time.Duration
			for {
				idle.Add(1)
				a, more := <-queue
				idle.Add(-1)
				if !more {
					break
				}
				now := time.Now()
				if now.Sub(l.start) > time.Duration(end.Load())+closing || ctx.Err() != nil {
					unsent.Add(1)
					continue
				}
				last = now.Sub(l.start)
				if a.free {
					mu.Lock()
					o.Late.Record(now.Sub(a.intended))
					mu.Unlock()
				}
				if !send(a.number, a.intended) {
					break
				}
			}
			mu.Lock()
			defer mu.Unlock()
			took = max(took, last)
		})
	}
	o.Sent = l.dispatch(stop, queue, &idle, &end)
	close(queue)
	running.Wait()
	unsent.Add(uint64(len(queue))) // these are left if all senders have given up
	due := schedule{l.Rate, l.Ramp}.before(time.Duration(end.Load()))
	o.Unsent = unsent.Load() + due - min(due, o.Sent)
	o.Sent -= unsent.Load()
	o.OnTime = min(1, time.Duration(end.Load()).Seconds()/max(1e-9, took.Seconds()))
	return o
}

// dispatch puts operations into the queue when they are due. It returns their
// number.
func (l openLoop) dispatch(stop <-chan struct{}, queue chan<- arrival, idle *atomic.Int64, end *atomic.Int64) uint64 {
	s := schedule{l.Rate, l.Ramp}
	late := make(chan struct{})
	var ending sync.WaitGroup
	done := make(chan struct{})
	ending.Go(func() {
		select {
		case <-stop:
			end.Store(min(end.Load(), int64(time.Since(l.start))))
		case <-done:
			return
		}
		Wait(done, closing)
		close(late)
	})
	defer ending.Wait()
	defer close(done)
	for i := uint64(0); ; i++ {
		at := s.at(i)
		if at >= time.Duration(end.Load()) || !l.until(stop, at) {
			return i
		}
		select {
		case queue <- arrival{i, l.start.Add(at), idle.Load() > int64(len(queue))}:
		case <-late:
			return i
		}
	}
}

// until waits until a time since the start. It returns false if stop is closed
// before, but ignores stop during the last milliseconds.
func (l openLoop) until(stop <-chan struct{}, at time.Duration) bool {
	for {
		left := at - time.Since(l.start)
		switch {
		case left <= 0:
			return true
		case left > coarse:
			if !Wait(stop, left-coarse) {
				return false
			}
		default:
			l.Sleep(left)
		}
	}
}

// Wait waits for d. It returns false if stop is closed before.
func Wait(stop <-chan struct{}, d time.Duration) bool {
	if d <= 0 {
		return !isClosed(stop)
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-stop:
		return false
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
