package node

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

var keySeed = maphash.MakeSeed()

// latches let one request at a time use a key. The zero value is ready to use.
type latches struct {
	mu sync.Mutex
	// held has the waiting tasks for the hash of each key in use.
	held map[uint64][]*task.Task
}

// acquire takes the latches of keys, in an order that prevents deadlocks. It appends them to held,
// and the caller releases them. ok is false if the time was up before it had all.
func (l *latches) acquire(by *Caller, deadline time.Time, keys [][]byte, held []uint64) (_ []uint64, ok bool) {
	for _, key := range keys {
		held = append(held, maphash.Bytes(keySeed, key))
	}
	slices.Sort(held)
	held = slices.Compact(held)
	for i, hash := range held {
		for !l.try(hash, by.Task) {
			if !by.sleep(deadline) {
				return held[:i], false
			}
		}
	}
	return held, true
}

// try takes a latch, or has the task woken when it is released.
func (l *latches) try(hash uint64, t *task.Task) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	waiting, taken := l.held[hash]
	if taken && !slices.Contains(waiting, t) {
		waiting = append(waiting, t)
	}
	if l.held == nil {
		l.held = map[uint64][]*task.Task{}
	}
	l.held[hash] = waiting
	return !taken
}

// release wakes all waiting tasks. Passing a latch to the first would leave it unused until that
// task's next round, while the others queue up behind it.
func (l *latches) release(held []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, hash := range held {
		for _, t := range l.held[hash] {
			t.Wake()
		}
		delete(l.held, hash)
	}
}
