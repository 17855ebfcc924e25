//go:build !linux

package capacity

import "errors"

func fileSystem(string) (free, total int64, err error) { return 0, 0, errors.ErrUnsupported }

func allocatedBytes(string) int64 { return 0 }

func processMemory() (own, resident int64) { return runtimeMemory(), runtimeMemory() }
