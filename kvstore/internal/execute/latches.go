package execute

import (
	"slices"
	"sync"
)

// latch is a short lock on one key, in the memory of its primary. A request holds the latches of
// its keys while it reads them, computes its writes and appends these to the log. It releases them
// before the commit, so a latch is never held while replicas are awaited. Nothing of it is stored
// or replicated.
//
// For example, two clients send INCR n at once, and n is 5. The first request takes the latch,
// reads 5, appends "n is 6", and releases it. Only then can the second read n. It sees the 6,
// although that is not committed yet, and appends "n is 7". Without the latch, both would write 6.
//
// The value of a latch is the hash of its key. If two keys have the same hash, their requests only
// wait for each other briefly.
type latch uint64

// latches records which latches of a partition are taken, and which requests wait for each. See
// [latch].
type latches struct {
	hash func(key []byte) uint64

	mu sync.Mutex
	// held has an entry for each [latch] that is taken.
	held map[latch]heldLatch
	// grown is set if held has had more than keptLatches entries.
	grown bool
}

// keptLatches is the size above which an empty map is replaced, because a Go map never shrinks.
const keptLatches = 400

type heldLatch struct {
	waiting []Waker
	// slowHolder is [latchSet.slow] of the request that holds the latch.
	slowHolder bool
}

// latchSet has the [latches] of one request. The request holds all of them or none.
type latchSet struct {
	all *latches
	// wanted is sorted, because taking [latches] in one order prevents deadlocks.
	wanted []latch
	taken  bool
	// slow is set if the request may hold the latches for seconds.
	slow bool
}

// of returns the [latches] of some keys, without taking them. It stores them in buffer if they fit,
// which saves an allocation.
func (l *latches) of(keys [][]byte, buffer []latch, slow bool) latchSet {
	wanted := buffer[:0]
	for _, key := range keys {
		wanted = append(wanted, latch(l.hash(key)))
	}
	slices.Sort(wanted)
	return latchSet{all: l, wanted: slices.Compact(wanted), slow: slow}
}

// acquire takes all [latches] of the set, and waits for those that other requests hold. It returns
// errTimedOut if the request times out first. Only a slow request waits for a slow one. Any other gets
// errSlowHolder at once, and its task is woken when that latch is free. After an error, the request holds
// no latch.
func (s *latchSet) acquire(task Task) error {
	for i, next := range s.wanted {
		if err := s.await(next, task); err != nil {
			s.all.release(s.wanted[:i])
			return err
		}
	}
	s.taken = true
	return nil
}

func (s *latchSet) await(wanted latch, task Task) error {
	for {
		taken, slowHolder := s.all.try(wanted, task.Waker(), s.slow)
		switch {
		case taken:
			return nil
		case slowHolder && !s.slow:
			return errSlowHolder
		case !task.Sleep():
			return errTimedOut
		}
	}
}

// release frees the [latches] if the request holds them.
func (s *latchSet) release() {
	if s.taken {
		s.all.release(s.wanted)
		s.taken = false
	}
}

// try takes a [latch] if it is free, and reports whether it has. Otherwise it arranges for the task
// to be woken when the latch is released, and reports whether its holder is slow.
func (l *latches) try(wanted latch, task Waker, slow bool) (taken, slowHolder bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	held, isHeld := l.held[wanted]
	if !isHeld {
		l.held[wanted] = heldLatch{slowHolder: slow}
		return true, false
	}
	if !slices.Contains(held.waiting, task) {
		held.waiting = append(held.waiting, task)
		l.held[wanted] = held
	}
	return false, held.slowHolder
}

// release frees some [latches], and wakes all tasks that wait for them. The first of these to run
// takes the latch. Handing it to the longest waiter would be fairer, but slower: that task may not
// run for a while, and the latch would be unused while the others queue up behind it.
func (l *latches) release(held []latch) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grown = l.grown || len(l.held) > keptLatches
	for _, one := range held {
		for _, task := range l.held[one].waiting {
			task.Wake()
		}
		delete(l.held, one)
	}
	if l.grown && len(l.held) == 0 {
		l.held = map[latch]heldLatch{}
		l.grown = false
	}
}
