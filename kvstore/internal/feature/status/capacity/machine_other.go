//go:build !linux

package capacity

func processMemory() (own, resident int64) { return runtimeMemory(), runtimeMemory() }
