package task

import (
	"iter"
	"slices"
	"sync"
)

// maxSpare is how many finished coroutines a group keeps, because a new one has to grow its stack.
const maxSpare = 256

// Group is a set of tasks that run in rounds. Its methods may be called concurrently.
//
// Invariants:
//   - A task is in ready at most once, and a round removes it before it runs. So several goroutines
//     can run rounds at the same time.
//   - live counts the tasks whose function has not returned. Spare ones do not count.
//   - len(spare) <= maxSpare.
type Group struct {
	alert func()

	mu sync.Mutex
	// ready are the tasks of the next round.
	ready []*Task
	// spare are finished coroutines, which Go uses again.
	spare []*Task
	live  int
}

// NewGroup returns a group that calls alert when another round is needed. alert must not block.
func NewGroup(alert func()) *Group { return &Group{alert: alert} }

// Go adds a task to the next round, which the caller must bring about.
func (g *Group) Go(run func(*Task)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var t *Task
	if last := len(g.spare) - 1; last >= 0 {
		t = g.spare[last]
		g.spare = g.spare[:last]
	} else {
		t = &Task{group: g, signal: make(chan struct{}, 1)}
		t.resume, t.stop = iter.Pull(t.main)
	}
	t.run = run
	g.ready = append(g.ready, t)
	g.live++
}

// main is the coroutine. It runs one function after the other, until it is resumed without one.
func (t *Task) main(yield func(pause) bool) {
	t.yield = yield
	for t.run != nil {
		t.run(t)
		t.run = nil
		yield(done)
	}
}

func (t *Task) end() {
	t.Close()
	t.stop()
}

func (g *Group) enqueue(t *Task) {
	g.mu.Lock()
	g.ready = append(g.ready, t)
	first := len(g.ready) == 1
	g.mu.Unlock()
	if first {
		g.alert()
	}
}

// Len returns the number of tasks, and how many of them wait for a round.
func (g *Group) Len() (live, ready int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.live, len(g.ready)
}

// Round holds the memory that one goroutine reuses for its rounds.
type Round struct {
	tasks    []*Task
	flushers []Flusher
}

// Run runs each task that is ready until it pauses. Then it flushes what they have deferred, and
// reports whether there was anything.
func (g *Group) Run(r *Round) (flushed bool) {
	g.mu.Lock()
	empty := r.tasks[:0]
	r.tasks = g.ready
	g.ready = empty
	g.mu.Unlock()
	for _, t := range r.tasks {
		why, _ := t.resume()
		r.takeFlushers(t)
		g.paused(t, why)
	}
	for _, f := range r.flushers {
		f.Flush()
	}
	flushed = len(r.flushers) > 0
	clear(r.tasks)
	clear(r.flushers)
	r.flushers = r.flushers[:0]
	return flushed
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
func (g *Group) paused(t *Task, why pause) {
	switch why {
	case sleeping:
		g.park(t)
	case ready:
		g.enqueue(t)
	case leaving:
		go func() {
			why, _ := t.resume()
			g.paused(t, why)
		}()
	case done:
		g.recycle(t)
	}
}

// park lets a task sleep until Wake, unless that was called since its last sleep.
func (g *Group) park(t *Task) {
	t.mu.Lock()
	woken := len(t.signal) > 0
	t.parked = !woken
	if woken {
		<-t.signal
	}
	t.mu.Unlock()
	if woken {
		g.enqueue(t)
	}
}

// recycle keeps the coroutine of a finished task, or ends it if there are enough.
func (g *Group) recycle(t *Task) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.live--
	if len(g.spare) < maxSpare {
		g.spare = append(g.spare, t)
	} else {
		t.end()
	}
}

// Close releases a group whose tasks have ended.
func (g *Group) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, t := range g.spare {
		t.end()
	}
	g.spare = nil
}
