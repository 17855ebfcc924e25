//go:build !linux

package durable

import (
	"math"
	"os"
)

func openDirect(string) *os.File { return nil }

func hasSmallSectors(*os.File) bool { return false }

func writeDirect(*os.File, []byte, int64, bool) (bool, error) { return false, nil }

func syncData(f *os.File) error { return f.Sync() }

func readCached(*os.File, []byte, int64) (read, missing bool) { return false, false }

func prefetch(*os.File, int64, int64) {}

// freeBytes reports unlimited space, so the reserve has no effect on this system.
func freeBytes(string) (uint64, error) { return math.MaxUint64, nil }
