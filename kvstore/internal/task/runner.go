package task

import "sync"

// Runner runs the rounds of a [Scheduler] on a goroutine of its own. It suits tasks that may outlast the
// connection for which they work.
type Runner struct {
	scheduler *Scheduler
	// due has a token while a round is needed.
	due             chan struct{}
	closing, closed chan struct{}

	mu sync.Mutex
	// ended is set after the last round.
	ended bool
}

// NewRunner starts a runner. The caller must close it.
func NewRunner() *Runner {
	r := &Runner{
		due:     make(chan struct{}, 1),
		closing: make(chan struct{}),
		closed:  make(chan struct{}),
	}
	r.scheduler = NewScheduler(r.alert)
	go r.run()
	return r
}

// Go starts a task, and does not block. After Close, the task gets a goroutine of its own.
func (r *Runner) Go(run func(*Task)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		go func() {
			t := New()
			defer t.Close()
			run(t)
		}()
		return
	}
	r.scheduler.Go(run)
	r.alert()
}

// Close waits until all tasks have ended.
func (r *Runner) Close() {
	close(r.closing)
	r.alert()
	<-r.closed
}

func (r *Runner) alert() {
	select {
	case r.due <- struct{}{}:
	default:
	}
}

func (r *Runner) run() {
	defer close(r.closed)
	defer r.scheduler.Close()
	var round Round
	for range r.due {
		r.scheduler.Run(&round)
		if r.tryEnd() {
			return
		}
	}
}

func (r *Runner) tryEnd() bool {
	select {
	case <-r.closing:
		r.mu.Lock()
		defer r.mu.Unlock()
		live, _ := r.scheduler.Len()
		r.ended = live == 0
		return r.ended
	default:
		return false
	}
}
