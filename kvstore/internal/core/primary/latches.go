package primary

import (
	"slices"
	"sync"
)

// latch stands for a key. It is the key's hash, so two keys rarely share one, which does no harm.
type latch uint64

// latches let one request at a time use a key. They are held for an evaluation, never for a commit.
type latches struct {
	hash func(key []byte) uint64

	mu sync.Mutex
	// held has an entry for each latch that is taken, with the tasks that wait for it.
	held map[latch][]Waker
}

// latchSet has the latches of one request. The request holds all of them or none.
type latchSet struct {
	all *latches
	// wanted is sorted, because taking latches in one order prevents deadlocks.
	wanted []latch
	taken  bool
}

// of returns the latches of some keys, without taking them. It may use the memory of buffer.
func (l *latches) of(keys [][]byte, buffer []latch) latchSet {
	wanted := buffer[:0]
	for _, key := range keys {
		wanted = append(wanted, latch(l.hash(key)))
	}
	slices.Sort(wanted)
	return latchSet{all: l, wanted: slices.Compact(wanted)}
}

// acquire takes the latches. It returns false if the time is up before that.
func (s *latchSet) acquire(task Task) bool {
	for i, next := range s.wanted {
		for !s.all.try(next, task.Waker()) {
			if !task.Sleep() {
				s.all.release(s.wanted[:i])
				return false
			}
		}
	}
	s.taken = true
	return true
}

// release frees the latches if the request holds them.
func (s *latchSet) release() {
	if s.taken {
		s.all.release(s.wanted)
		s.taken = false
	}
}

// try takes a latch, or has the task woken when it is released.
func (l *latches) try(wanted latch, task Waker) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting, taken := l.held[wanted]
	if taken && !slices.Contains(waiting, task) {
		waiting = append(waiting, task)
	}
	l.held[wanted] = waiting
	return !taken
}

// release wakes all waiting tasks. Passing a latch to the first would leave it unused until that
// task's next round, while the others queue up behind it.
func (l *latches) release(held []latch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, one := range held {
		for _, task := range l.held[one] {
			task.Wake()
		}
		delete(l.held, one)
	}
}
