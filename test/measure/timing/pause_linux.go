package timing

import (
	"syscall"
	"time"
)

// pause sleeps in the kernel, which is accurate to about 50 µs. In an idle
// process, Go's timers can be late by up to a millisecond. The results would
// blame the store for that delay.
func pause(d time.Duration) {
	ts := syscall.NsecToTimespec(d.Nanoseconds())
	_ = syscall.Nanosleep(&ts, nil) // after a signal, the caller checks the clock again
}
