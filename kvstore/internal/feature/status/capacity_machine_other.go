//go:build !linux

package status

func processMemory() (own, resident int64) { return runtimeMemory(), runtimeMemory() }
