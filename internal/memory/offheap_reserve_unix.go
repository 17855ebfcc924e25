//go:build linux || darwin

package memory

import "syscall"

func reserve(size int) ([]byte, error) {
	const flags = syscall.MAP_PRIVATE | syscall.MAP_ANON | syscall.MAP_NORESERVE
	return syscall.Mmap(-1, 0, size, syscall.PROT_READ|syscall.PROT_WRITE, flags)
}

func release(bytes []byte) {
	_ = syscall.Munmap(bytes) // it fails only for memory that reserve has not returned
}
