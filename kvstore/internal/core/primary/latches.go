package primary

import (
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// latch stands for a key. It is the key's hash, so two keys rarely share one, which does no harm.
type latch uint64

// latchesOf appends the latches of some keys to dst. They are sorted, because taking them in one
// order prevents deadlocks.
func latchesOf(keys [][]byte, dst []latch) []latch {
	for _, key := range keys {
		dst = append(dst, latch(xxhash.Sum64(key)))
	}
	slices.Sort(dst)
	return slices.Compact(dst)
}

// latches let one request at a time use a key. The zero value is ready to use.
type latches struct {
	mu sync.Mutex
	// held has an entry for each latch that is taken, with the tasks that wait for it.
	held map[latch][]Waker
}

// acquire takes all of the latches. If the time is up before that, it takes none and returns false.
func (l *latches) acquire(task Task, wanted []latch) bool {
	for i, next := range wanted {
		for !l.try(next, task.Waker()) {
			if !task.Sleep() {
				l.release(wanted[:i])
				return false
			}
		}
	}
	return true
}

// try takes a latch, or has the task woken when it is released.
func (l *latches) try(wanted latch, task Waker) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting, taken := l.held[wanted]
	if taken && !slices.Contains(waiting, task) {
		waiting = append(waiting, task)
	}
	if l.held == nil {
		l.held = map[latch][]Waker{}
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
