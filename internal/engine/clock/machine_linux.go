package clock

import (
	"os"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/engine/clocksync"
)

// bootID identifies this boot of the machine. It returns "" if that is unknown.
var bootID = sync.OnceValue(func() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
})

// uptime returns the time since the boot, and for how much of it the machine was suspended.
func uptime() (total, asleep clocksync.Micros) {
	read := func(clock int32) clocksync.Micros {
		var t unix.Timespec
		_ = unix.ClockGettime(clock, &t) // every kernel that Go supports has both clocks
		return clocksync.Micros(t.Nano() / 1000)
	}
	total = read(unix.CLOCK_BOOTTIME)
	return total, max(0, total-read(unix.CLOCK_MONOTONIC))
}
