package clock

import (
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// monotonic returns the time since the boot of a machine.
func monotonic(m machine.Machine) Micros {
	return Micros(m.Clocks().Uptime().Microseconds())
}

// readMachine returns what the clocks of this node's machine show, and the monotonic time.
func (c *Clock) readMachine() (Machine, Micros) {
	r := c.machine.Clocks().Read()
	wall := max(Micros(r.Wall.UnixMicro()), Millisecond) // 0 means unknown
	at := Micros(r.Uptime.Microseconds())
	return Machine{Wall: wall, Uptime: at, Boot: r.Boot}, at
}
