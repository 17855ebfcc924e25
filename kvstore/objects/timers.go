package objects

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// maxTaken limits the due timers of a partition in memory, and maxQueued those for one receiver. So
	// a slow receiver leaves room for the others.
	maxTaken  = 1024
	maxQueued = 128
	// maxDelivering limits the receivers that a node calls at a time.
	maxDelivering = 512
	// A search reads all recent writes of its partition. So the next one waits searchRest times as
	// long as it took.
	searchRest = 4
	// searchAgain is the pause after an error, and while the timers are paused.
	searchAgain = 250 * time.Millisecond
	// tidyEvery is how often a partition that has receipts looks for those without a timer.
	tidyEvery = 2 * time.Second
)

// timers finds the scheduled calls that are due in the partitions that this node leads.
type timers struct {
	*runtime
	clocks     machine.Clocks
	outcomes   *prometheus.CounterVec
	problems   *problems
	delivering chan struct{}
	// senders has the *sender of each partition that this node leads.
	senders sync.Map
}

func newTimers(rt *runtime) *timers {
	return &timers{
		clocks:   rt.kit.Options().Machine.Clocks(),
		problems: newProblems(rt.log),
		runtime:  rt, delivering: make(chan struct{}, maxDelivering),
		outcomes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "object_timers_total",
			Help: "Timers that this node has delivered, by outcome: ok or failed. A failed timer is retried.",
		}, []string{"outcome"}),
	}
}

// written tells the sender of a partition about a new timer or receipt.
func (t *timers) written(partition int, key []byte) {
	due, isTimer := message.TimerDue(key)
	if !isTimer && !bytes.HasPrefix(key, []byte(kvwire.ReceiptPrefix)) {
		return
	}
	found, _ := t.senders.Load(partition)
	if s, leads := found.(*sender); leads && isTimer {
		s.searchBy(due)
	} else if leads {
		signal(s.untidy)
	}
}

// sender delivers the timers of one partition, while this node is its primary.
type sender struct {
	*timers
	partition int
	// wake signals a new value of next, and untidy that the partition may have receipts.
	wake, untidy chan struct{}
	workers      sync.WaitGroup

	mu sync.Mutex
	// next is the time of day of the next search. behind is set if the last one has left due timers.
	next   time.Time
	behind bool
	// taken has the timers that are being delivered, and queues their order for each receiver.
	taken  map[string]bool
	queues map[string][]string
}

// serve is the function for [clusterkit.ClusterKit.WhilePrimary].
func (t *timers) serve(ctx context.Context, p *clusterkit.Partition) {
	s := &sender{
		timers: t, partition: p.Index, wake: make(chan struct{}, 1), untidy: make(chan struct{}, 1),
		taken: map[string]bool{}, queues: map[string][]string{},
	}
	t.senders.Store(p.Index, s)
	defer t.senders.CompareAndDelete(p.Index, s)
	defer s.workers.Wait()
	s.workers.Go(func() { s.tidy(ctx) })
	for s.awaitSearch(ctx) {
		began := time.Now()
		resumed := t.clocks.Resumed()
		err := s.search(ctx)
		rest := min(searchRest*time.Since(began), searchAgain)
		if err != nil {
			rest = searchAgain
			s.searchBy(time.Time{})
		}
		select {
		case <-time.After(rest):
		case <-resumed:
		case <-ctx.Done():
		}
	}
}

// searchBy makes sure that there is a search at this time or earlier. It does not block.
func (s *sender) searchBy(due time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if due.Before(s.next) {
		s.next = due
		signal(s.wake)
	}
}

// signal fills the one slot of a channel.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// awaitSearch returns true when it is time for a search, and false when the context ends.
func (s *sender) awaitSearch(ctx context.Context) bool {
	for ctx.Err() == nil {
		resumed := s.clocks.Resumed()
		now := s.host.Engine.TimeOfDay()
		s.mu.Lock()
		left := s.next.Sub(now)
		if left <= 0 {
			s.next, s.behind = now.Add(time.Hour), false
		}
		s.mu.Unlock()
		if left <= 0 {
			return true
		}
		select {
		case <-time.After(min(left, 10*time.Second)): // the time of day can jump
		case <-resumed:
		case <-s.wake:
		case <-ctx.Done():
		}
	}
	return false
}

// search takes the timers that are due, and notes when the next one is.
func (s *sender) search(ctx context.Context) (failure error) {
	checkPause := sync.OnceValue(func() error { return s.checkPause(ctx) })
	full := map[string]bool{} // receivers whose later timers must wait for one that did not fit
	err := s.host.Each(ctx, s.partition, api.TimerPrefix, func(item api.ScanItem) bool {
		key := string(item.Key)
		if due, ok := message.TimerDue(item.Key); ok && due.After(s.host.Engine.TimeOfDay()) {
			s.searchBy(due)
			return false
		}
		t, err := decodeTimer(key, item.Value)
		if err != nil {
			s.problems.report("a key among the timers is no timer: see the log, and delete it", time.Minute, "err", err)
			return true
		}
		if failure = checkPause(); failure == errPaused { //nolint:errorlint // errors.Is compares only the code
			s.problems.report(failure.Error(), 8*searchAgain)
		}
		return failure == nil && (full[t.Object] || s.take(ctx, key, t.Object, full))
	})
	return errors.Join(err, failure)
}

// take queues a timer, or adds its receiver to full. It reports whether other timers may still fit.
func (s *sender) take(ctx context.Context, key, receiver string, full map[string]bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	queue, working := s.queues[receiver]
	switch {
	case s.taken[key]:
	case len(s.taken) == maxTaken:
		s.behind = true
		return false
	case len(queue) == maxQueued:
		s.behind, full[receiver] = true, true
	default:
		s.taken[key], s.queues[receiver] = true, append(queue, key)
		if !working {
			s.workers.Go(func() { s.work(ctx, receiver) })
		}
	}
	return true
}

// work delivers the queue of a receiver in order.
func (s *sender) work(ctx context.Context, receiver string) {
	defer s.catchUp()
	select {
	case s.delivering <- struct{}{}:
		defer func() { <-s.delivering }()
	case <-ctx.Done():
		return
	}
	for i := 0; ; i++ {
		key, ok := s.queued(receiver, i)
		if !ok {
			return
		}
		failure, err := s.deliver(ctx, key, receiver)
		for err != nil && sleep.For(ctx, searchAgain) == nil {
			failure, err = s.deliver(ctx, key, receiver)
		}
		if err != nil {
			return
		}
		s.workers.Go(func() { s.finish(ctx, key, receiver, failure) })
	}
}

// queued returns an item of a queue. After the last one, it removes the queue.
func (s *sender) queued(receiver string, i int) (key string, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if queue := s.queues[receiver]; i < len(queue) {
		return queue[i], true
	}
	delete(s.queues, receiver)
	return "", false
}

// finish removes a timer that was delivered.
func (s *sender) finish(ctx context.Context, key, receiver, failure string) {
	outcome := "ok"
	if failure != "" {
		outcome = "failed"
		s.problems.report("a scheduled call has failed in the last minute, and is repeated: the log names it; correct the method or delete the timer", retryBackoff.Max+10*time.Second, "timer", key, "object", receiver, "err", failure)
	}
	s.outcomes.WithLabelValues(outcome).Inc()
	for s.settle(ctx, key, receiver, failure) != nil && sleep.For(ctx, searchAgain) == nil {
	}
	s.mu.Lock()
	delete(s.taken, key)
	_, working := s.queues[receiver]
	s.mu.Unlock()
	if !working {
		s.catchUp()
	}
}

// catchUp asks for a search if the last one has left due timers.
func (s *sender) catchUp() {
	s.mu.Lock()
	behind := s.behind
	s.mu.Unlock()
	if behind {
		s.searchBy(time.Time{})
	}
}

// tidy deletes the receipts of this partition that have no timer, until the context ends.
func (s *sender) tidy(ctx context.Context) {
	for signal(s.untidy); ; {
		select {
		case <-s.untidy:
		case <-ctx.Done():
		}
		if sleep.For(ctx, tidyEvery) != nil {
			return
		}
		checkPause := sync.OnceValue(func() error { return s.checkPause(ctx) })
		if s.host.Each(ctx, s.partition, kvwire.ReceiptPrefix, func(item api.ScanItem) bool {
			signal(s.untidy) // the next round shows whether it is gone
			return checkPause() == nil && s.discard(ctx, string(item.Key)) == nil
		}) != nil {
			signal(s.untidy)
		}
	}
}
