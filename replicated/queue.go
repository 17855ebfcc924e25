package replicated

import (
	"context"
	"sync"
	"sync/atomic"
)

// queue runs functions one after another, in the order in which they were added.
type queue struct {
	mu     sync.Mutex
	next   []func()
	wake   chan struct{} // one slot
	closed bool
}

func newQueue() *queue { return &queue{wake: make(chan struct{}, 1)} }

// add never blocks. After close it has no effect.
func (q *queue) add(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.next = append(q.next, f)
		q.signal()
	}
}

func (q *queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// run returns after close, when everything has run that was added before.
func (q *queue) run() {
	for range q.wake {
		q.mu.Lock()
		next, closed := q.next, q.closed
		q.next = nil
		q.mu.Unlock()
		for i, f := range next {
			next[i] = nil // f may hold large commands
			f()
		}
		if closed {
			return
		}
	}
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.signal()
}

// job is a function for a queue that its caller can withdraw until it runs.
type job struct {
	f     func()
	taken atomic.Bool
	done  chan struct{}
}

func newJob(f func()) *job { return &job{f: f, done: make(chan struct{})} }

func (j *job) run() {
	if !j.taken.Swap(true) {
		j.f()
		close(j.done)
	}
}

// over reports whether the job has begun or was withdrawn.
func (j *job) over() bool { return j.taken.Load() }

// wait returns nil when the job has run. If one of the contexts ends before the job begins, wait
// withdraws it and returns an error.
func (j *job) wait(request, node context.Context) (err error) {
	select {
	case <-j.done:
		return nil
	case <-request.Done():
		err = request.Err()
	case <-node.Done():
		err = errStops
	}
	if j.taken.Swap(true) {
		<-j.done
		return nil
	}
	return err
}
