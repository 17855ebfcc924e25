//go:build !linux && !darwin

package memory

// reserve falls back to Go's heap.
func reserve(size int) ([]byte, error) { return make([]byte, size), nil }

func release([]byte) {}
