package machine

import (
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// bootID identifies this boot of the machine. It returns "" if that is unknown.
var bootID = sync.OnceValue(func() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
})

// uptime returns the time since the boot, and for how much of it the machine was suspended.
func uptime() (total, asleep time.Duration) {
	read := func(clock int32) time.Duration {
		var t unix.Timespec
		_ = unix.ClockGettime(clock, &t) // every kernel that Go supports has both clocks
		return time.Duration(t.Nano())
	}
	total = read(unix.CLOCK_BOOTTIME)
	return total, max(0, total-read(unix.CLOCK_MONOTONIC))
}
