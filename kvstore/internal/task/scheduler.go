package task

import (
	"iter"
	"slices"
	"sync"
)

// maxSpare is how many finished coroutines a scheduler keeps, because a new one has to grow its stack.
const maxSpare = 256

// Scheduler runs a set of tasks in rounds. In one round, each task that is ready runs until it
// waits or ends. The owner of the scheduler brings the rounds about, with [Scheduler.Run]. Its methods
// may be called concurrently.
//
// Invariants:
//   - A task is in ready at most once, and a round removes it before it runs. So several goroutines
//     can run rounds at the same time.
//   - live counts the tasks whose function has not returned. Spare ones do not count.
//   - len(spare) <= maxSpare.
type Scheduler struct {
	alert func()

	mu sync.Mutex
	// ready are the tasks of the next round.
	ready []*Task
	// spare are finished coroutines, which Go uses again.
	spare []*Task
	live  int
}

// NewScheduler returns a scheduler that calls alert when another round is needed. alert must not block.
func NewScheduler(alert func()) *Scheduler { return &Scheduler{alert: alert} }

// Go adds a task to the next round, which the caller must bring about.
func (s *Scheduler) Go(run func(*Task)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var t *Task
	if last := len(s.spare) - 1; last >= 0 {
		t = s.spare[last]
		s.spare = s.spare[:last]
	} else {
		t = &Task{scheduler: s, signal: make(chan struct{}, 1)}
		t.resume, t.stop = iter.Pull(t.main)
	}
	t.run = run
	s.ready = append(s.ready, t)
	s.live++
}

// main is the coroutine. It runs one function after the other, until it is resumed without one.
func (t *Task) main(yield func(pause) bool) {
	t.yield = yield
	for t.run != nil {
		t.run(t)
		t.run = nil
		t.Trace = nil
		yield(done)
	}
}

func (t *Task) end() {
	t.Close()
	t.stop()
}

func (s *Scheduler) enqueue(t *Task) {
	s.mu.Lock()
	s.ready = append(s.ready, t)
	first := len(s.ready) == 1
	s.mu.Unlock()
	if first {
		s.alert()
	}
}

// Len returns the number of tasks, and how many of them wait for a round.
func (s *Scheduler) Len() (live, ready int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.live, len(s.ready)
}

// Round holds the memory that one goroutine reuses for its rounds.
type Round struct {
	tasks    []*Task
	flushers []Flusher
}

// Run runs each task that is ready until it pauses. Then it flushes what they have deferred.
func (s *Scheduler) Run(r *Round) {
	s.mu.Lock()
	empty := r.tasks[:0]
	r.tasks = s.ready
	s.ready = empty
	s.mu.Unlock()
	for _, t := range r.tasks {
		why, _ := t.resume()
		r.takeFlushers(t)
		s.paused(t, why)
	}
	for _, f := range r.flushers {
		f.Flush()
	}
	clear(r.tasks)
	clear(r.flushers)
	r.flushers = r.flushers[:0]
}

// takeFlushers moves what a task has deferred to the round, which keeps each flusher once.
func (r *Round) takeFlushers(t *Task) {
	for _, f := range t.flushers {
		if !slices.Contains(r.flushers, f) {
			r.flushers = append(r.flushers, f)
		}
	}
	clear(t.flushers)
	t.flushers = t.flushers[:0]
}

// paused puts a task that has given up its goroutine into its next state.
func (s *Scheduler) paused(t *Task, why pause) {
	switch why {
	case sleeping:
		s.park(t)
	case ready:
		s.enqueue(t)
	case leaving:
		go func() {
			why, _ := t.resume()
			s.paused(t, why)
		}()
	case done:
		s.recycle(t)
	}
}

// park lets a task sleep until Wake, unless that was called since its last sleep.
func (s *Scheduler) park(t *Task) {
	t.mu.Lock()
	woken := len(t.signal) > 0
	t.parked = !woken
	if woken {
		<-t.signal
	}
	t.mu.Unlock()
	if woken {
		s.enqueue(t)
	}
}

// recycle keeps the coroutine of a finished task, or ends it if there are enough.
func (s *Scheduler) recycle(t *Task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.live--
	if len(s.spare) < maxSpare {
		s.spare = append(s.spare, t)
	} else {
		t.end()
	}
}

// Close releases a scheduler whose tasks have ended.
func (s *Scheduler) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.spare {
		t.end()
	}
	s.spare = nil
}
