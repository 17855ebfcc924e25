//go:build !linux || !amd64

package inject

import (
	"os/exec"
	"time"
)

// LacksForClocks returns why the clock of a process cannot be set.
func LacksForClocks() string { return ErrNoClock.Error() }

// OpenClock returns [ErrNoClock].
func OpenClock(int) (*Clock, error) { return nil, ErrNoClock }

// StartWithClock returns [ErrNoClock].
func StartWithClock(*exec.Cmd, int, time.Duration) (*Clock, error) { return nil, ErrNoClock }

// Set returns [ErrNoClock].
func (c *Clock) Set(time.Duration) error { return ErrNoClock }
