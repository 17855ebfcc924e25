package inject

import (
	"errors"
	"time"
)

// A test can change the time of day that a single process sees. The
// clock of the machine does not change.
//
// A Go program reads clocks through the vDSO, which is code that the kernel
// maps into each process. That code is replaced in one process. The new code asks the kernel for
// the time, and adds an offset to the time of day. Other clocks, such as the monotonic clock, do not
// change.
//
// This works with any binary, but only on amd64. It needs the right to write to
// the memory of the process, which its parent and root have. A program that
// reads the time of day with a system call still sees the right time. No Go
// program does that.

// ErrNoClock is returned on systems where the clock of a process cannot be
// set.
var ErrNoClock = errors.New("the clock of a process can be set on Linux and amd64 only")

// Clock is the clock of one process. It must not be used concurrently.
type Clock struct {
	pid    int
	stub   uint64
	offset time.Duration
}

// Offset returns how far the clock is ahead of the right time.
func (c *Clock) Offset() time.Duration { return c.offset }
