package expiry

import (
	"container/heap"
	"math"
)

// never is later than every expiry.
const never = math.MaxUint64

// slot is embedded in each item of a [queue], which is a timer or a [span]. It has the item's time
// and its index in the heap, so that the item can be moved or removed without a search.
type slot struct {
	// at is when the item is due, on the cluster's clock.
	at uint64
	// place is one more than the index in the queue, or 0 outside of it.
	place int
}

func (s *slot) self() *slot { return s }

// queue orders items by the time at which they are due. The zero value is empty.
type queue[T interface{ self() *slot }] []T

// set adds an item, or moves it to another time.
func (q *queue[T]) set(item T, at uint64) {
	s := item.self()
	s.at = at
	if s.place == 0 {
		heap.Push(q, item)
	} else {
		heap.Fix(q, s.place-1)
	}
}

// remove removes an item if the queue has it.
func (q *queue[T]) remove(item T) {
	if s := item.self(); s.place != 0 {
		heap.Remove(q, s.place-1)
	}
}

// next returns when the first item is due.
func (q *queue[T]) next() uint64 {
	if len(*q) == 0 {
		return never
	}
	return (*q)[0].self().at
}

// take removes the first item.
func (q *queue[T]) take() T {
	first := (*q)[0]
	q.remove(first)
	return first
}

// Len implements [heap.Interface], like the following methods.
func (q *queue[T]) Len() int { return len(*q) }

func (q *queue[T]) Less(i, j int) bool { return (*q)[i].self().at < (*q)[j].self().at }

func (q *queue[T]) Swap(i, j int) {
	s := *q
	s[i], s[j] = s[j], s[i]
	s[i].self().place = i + 1
	s[j].self().place = j + 1
}

func (q *queue[T]) Push(x any) {
	item, _ := x.(T)
	*q = append(*q, item)
	item.self().place = len(*q)
}

func (q *queue[T]) Pop() any {
	last := pop((*[]T)(q))
	last.self().place = 0
	return last
}

// pop removes the last element of a slice. An empty slice releases its memory.
func pop[T any](s *[]T) T {
	n := len(*s) - 1
	last := (*s)[n]
	clear((*s)[n:])
	*s = (*s)[:n]
	if n == 0 {
		*s = nil
	}
	return last
}
