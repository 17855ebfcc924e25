package wait

import (
	"sync"
	"sync/atomic"
)

// CountConcurrently returns the number of items that pass the test.
func CountConcurrently[T any](items []T, test func(T) bool) int {
	var wg sync.WaitGroup
	var passed atomic.Int64
	for _, item := range items {
		wg.Go(func() {
			if test(item) {
				passed.Add(1)
			}
		})
	}
	wg.Wait()
	return int(passed.Load())
}
