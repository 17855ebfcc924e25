package task

// Runner runs the rounds of a [Scheduler] on a goroutine of its own. It suits tasks that may outlast the
// connection for which they work.
type Runner struct {
	scheduler *Scheduler
	// due has a token while a round is needed.
	due             chan struct{}
	closing, closed chan struct{}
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

// Go starts a task, and does not block. Once Close was called, only a task may call it.
func (r *Runner) Go(run func(*Task)) {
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
		if r.isDone() {
			return
		}
	}
}

func (r *Runner) isDone() bool {
	select {
	case <-r.closing:
		live, _ := r.scheduler.Len()
		return live == 0
	default:
		return false
	}
}
