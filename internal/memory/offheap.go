package memory

import (
	"fmt"
	"unsafe"
)

// This file reserves memory that the garbage collector does not know. A large cache in Go's
// heap would let garbage of the same size pile up, because GOGC is a share of the heap.

// MakeOffHeap returns n zero elements, where n > 0. A page takes memory only after it was first written.
// T must contain no pointers. The caller passes the slice to [FreeOffHeap].
func MakeOffHeap[T any](n int) ([]T, error) {
	var element T
	size := n * int(unsafe.Sizeof(element))
	bytes, err := reserve(size)
	if err != nil {
		return nil, fmt.Errorf("reserve %d MiB of memory: %w", size>>20, err)
	}
	return unsafe.Slice((*T)(unsafe.Pointer(&bytes[0])), n), nil
}

// FreeOffHeap returns the memory of a slice from [MakeOffHeap], which may have been shortened. Any later use of
// that memory ends the process.
func FreeOffHeap[T any](s []T) {
	if cap(s) == 0 {
		return
	}
	s = s[:cap(s)]
	size := len(s) * int(unsafe.Sizeof(s[0]))
	release(unsafe.Slice((*byte)(unsafe.Pointer(&s[0])), size))
}
