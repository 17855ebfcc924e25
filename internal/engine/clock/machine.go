package clock

import (
	"github.com/skshohagmiah/clusterkit/internal/base/machine"
	"github.com/skshohagmiah/clusterkit/internal/engine/clocksync"
)

// monotonic returns the time since the boot of a machine.
func monotonic(m machine.Machine) clocksync.Micros {
	return clocksync.Micros(m.Clocks().Uptime().Microseconds())
}

// readMachine returns what the clocks of this node's machine show, and the monotonic time.
func (c *Clock) readMachine() (clocksync.Machine, clocksync.Micros) {
	r := c.machine.Clocks().Read()
	wall := max(clocksync.Micros(r.Wall.UnixMicro()), clocksync.Millisecond) // 0 means unknown
	at := clocksync.Micros(r.Uptime.Microseconds())
	return clocksync.Machine{Wall: wall, Uptime: at, Boot: r.Boot}, at
}
