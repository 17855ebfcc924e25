package partition

import "slices"

// This file shortens slices so that later appends reuse their memory. It is for short queues that
// fill and drain with every batch. A slice that has grown in a burst is freed when it has drained,
// because a node has such queues for each partition.

// maxKept is the largest capacity that an empty slice keeps.
const maxKept = 64

// Emptied returns s without its elements. The caller must have the only reference to s.
func Emptied[T any](s []T) []T { return DropFirst(s, len(s)) }

// DropFirst returns s without its first n elements. The caller must have the only reference to s.
func DropFirst[T any](s []T, n int) []T {
	switch {
	case cap(s) <= maxKept:
		return slices.Delete(s, 0, n)
	case len(s)-n <= maxKept:
		return append([]T(nil), s[n:]...)
	default: // moving a long queue at each call would take quadratic time
		clear(s[:n])
		return s[n:]
	}
}
