package feature

import (
	"slices"
	"sort"
)

// Waiter is the entry of one client in [WaitQueues].
type Waiter[W any] interface {
	comparable
	// Compare returns a negative number if this waiter's ticket is ahead of the other's, and a positive
	// one if it is behind. The result must not change while both are in a queue.
	Compare(other W) int
}

// WaitQueues keeps the clients that wait for each key in order, on the key's primary. Locks and blocking
// pops use it. The zero value is ready to use. It is not safe for concurrent use.
//
// A queue is only in memory, and is sorted by the waiters' tickets. After a failover, the waiters join the
// new primary's queue with the tickets that they have, and so keep their order.
//
// The first waiter can get a wakeup: the permission to try its write now. A wakeup reserves nothing, so a
// lost or wrong queue changes only the order. The feature decides when a wakeup is due, delivers it, and
// removes the waiters that are gone.
//
// A queue can have tens of thousands of waiters. Serving the first and adding a last take logarithmic time.
//
// Invariants:
//   - Neither map has an empty slice.
//   - Each waiter in woken[key] is there once, and is also in waiting[key].
type WaitQueues[K comparable, W Waiter[W]] struct {
	waiting map[K][]W
	// woken has the waiters with a wakeup. A key can have several, because a waiter with an earlier ticket
	// may join ahead of one that has been woken.
	woken map[K][]W
}

// Of returns the waiters for a key in order. The slice is valid until the queue changes.
func (q *WaitQueues[K, W]) Of(key K) []W { return q.waiting[key] }

// IsEmpty reports whether no key has a waiter.
func (q *WaitQueues[K, W]) IsEmpty() bool { return len(q.waiting) == 0 }

// IsFirst reports whether a waiter is the first in the queue of a key.
func (q *WaitQueues[K, W]) IsFirst(key K, w W) bool {
	queue := q.waiting[key]
	return len(queue) > 0 && queue[0] == w
}

// Add inserts a waiter at the position of its ticket, behind those with an equal ticket.
func (q *WaitQueues[K, W]) Add(key K, w W) {
	if q.waiting == nil {
		q.waiting = map[K][]W{}
		q.woken = map[K][]W{}
	}
	queue := q.waiting[key]
	i := sort.Search(len(queue), func(i int) bool { return queue[i].Compare(w) > 0 })
	q.waiting[key] = slices.Insert(queue, i, w)
}

// Remove removes a waiter, which must be in the queue of the key, and ends its wakeup.
func (q *WaitQueues[K, W]) Remove(key K, w W) {
	q.EndWakeup(key, w)
	queue := q.waiting[key]
	switch {
	case len(queue) == 1:
		delete(q.waiting, key)
	case queue[0] == w: // the usual case, in which the others need not move
		clear(queue[:1])
		q.waiting[key] = queue[1:]
	default:
		from, _ := slices.BinarySearchFunc(queue, w, W.Compare)
		i := from + slices.Index(queue[from:], w)
		q.waiting[key] = slices.Delete(queue, i, i+1)
	}
}

// Wake records that a waiter has a wakeup. It returns false, and does nothing, unless the waiter is the first.
func (q *WaitQueues[K, W]) Wake(key K, w W) bool {
	if !q.IsFirst(key, w) {
		return false
	}
	if !slices.Contains(q.woken[key], w) {
		q.woken[key] = append(q.woken[key], w)
	}
	return true
}

// EndWakeup ends the wakeup of a waiter, if it has one. The waiter keeps its position.
func (q *WaitQueues[K, W]) EndWakeup(key K, w W) {
	others := slices.DeleteFunc(q.woken[key], func(other W) bool { return other == w })
	if len(others) == 0 {
		delete(q.woken, key)
		return
	}
	q.woken[key] = others
}

// Woken returns a copy of the list of a key's waiters that have a wakeup.
func (q *WaitQueues[K, W]) Woken(key K) []W { return slices.Clone(q.woken[key]) }

// HasWakeup reports whether a waiter for any key has a wakeup.
func (q *WaitQueues[K, W]) HasWakeup() bool { return len(q.woken) > 0 }
