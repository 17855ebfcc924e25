// Package schedule has what lets a simulation run in one order for one seed: a queue of events in
// simulated time, and coroutines that stand for goroutines.
package schedule

import "time"

// event is a value that is due at a point in simulated time.
type event[T any] struct {
	at     time.Duration
	serial uint64 // orders events that have the same time
	value  T
}

func (e *event[T]) before(o *event[T]) bool {
	return e.at < o.at || e.at == o.at && e.serial < o.serial
}

// Queue is a heap of events, the earliest one first. The zero value is empty.
type Queue[T any] struct {
	events []event[T]
	serial uint64
}

// Pushed returns the number of events that were ever added.
func (q *Queue[T]) Pushed() uint64 { return q.serial }

// Due reports whether the queue has an event at end or earlier.
func (q *Queue[T]) Due(end time.Duration) bool { return len(q.events) > 0 && q.events[0].at <= end }

// Clear drops all events.
func (q *Queue[T]) Clear() { q.events = nil }

// Push adds an event. Events with the same time keep their order.
func (q *Queue[T]) Push(at time.Duration, value T) {
	q.serial++
	e := event[T]{at, q.serial, value}
	q.events = append(q.events, e)
	h := q.events
	i := len(q.events) - 1
	for i > 0 {
		parent := (i - 1) / 2
		if !e.before(&h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = e
}

// Pop removes and returns the earliest event. The queue must not be empty.
func (q *Queue[T]) Pop() (time.Duration, T) {
	h := q.events
	first := h[0]
	last := h[len(h)-1]
	h[len(h)-1] = event[T]{}
	h = h[:len(h)-1]
	q.events = h
	i := 0
	for {
		child := 2*i + 1
		if child >= len(h) {
			break
		}
		if child+1 < len(h) && h[child+1].before(&h[child]) {
			child++
		}
		if !h[child].before(&last) {
			break
		}
		h[i] = h[child]
		i = child
	}
	if len(h) > 0 {
		h[i] = last
	}
	return first.at, first.value
}
