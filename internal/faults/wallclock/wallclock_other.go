//go:build !linux || !amd64

package wallclock

import (
	"os/exec"
	"time"
)

// Lacks returns why the clock of a process cannot be set.
func Lacks() string { return ErrUnsupported.Error() }

// Open returns [ErrUnsupported].
func Open(int) (*Clock, error) { return nil, ErrUnsupported }

// Start returns [ErrUnsupported].
func Start(*exec.Cmd, int, time.Duration) (*Clock, error) { return nil, ErrUnsupported }

// Set returns [ErrUnsupported].
func (c *Clock) Set(time.Duration) error { return ErrUnsupported }
