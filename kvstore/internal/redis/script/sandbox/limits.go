package sandbox

import (
	"errors"
	"time"
)

// Limits are those of one run.
type Limits struct {
	// Steps counts statements and operations, and similar work in the libraries.
	Steps int
	// Memory is the sum of all allocations in bytes. Garbage is subtracted only if Collects is set, which
	// may cost collections of Go's whole heap. The run may then end with seven eighths of Memory in use.
	Memory   int
	Collects bool
	// String limits a string that the program builds. The default is [MaxString].
	String   int
	Deadline time.Time
}

// These errors end a run that has reached a limit. The program cannot catch them.
var (
	ErrTime   = errors.New("the time is up")
	ErrMemory = errors.New("the memory is used up")
)

const (
	// stepsPerClock is the number of steps between two looks at the clock.
	stepsPerClock = 128
	// bytesPerClock shortens that interval for a program that has long strings.
	bytesPerClock = 4 << 20
	// BytesPerStep is how much a step copies or searches.
	BytesPerStep = 256
)

// The memory of values.
const (
	tableBytes   = 96
	slotBytes    = 16
	entryBytes   = 96
	stringBytes  = 32
	closureBytes = 64
	upvalueBytes = 48
	// boxBytes is what an interface needs for a number, or for the header of a string.
	boxBytes = 16
)

// Calls and nested expressions take room on the stack of the goroutine, which grows by doubling.
const (
	callBytes  = 1536
	levelBytes = 448
	// freeStack is the part of that stack that needs no charge.
	freeStack = 128 << 10
)

// Abort ends the run with an error that the program cannot catch. It does not return.
func (m *Machine) Abort(err error) {
	m.aborted = err
	panic(err)
}

// Charge counts memory that the caller is about to allocate, or aborts the run.
func (m *Machine) Charge(bytes int) {
	if bytes > m.left.Memory && !m.collect(bytes) {
		m.Abort(ErrMemory)
	}
	m.left.Memory -= bytes
	m.Step(bytes / BytesPerStep / 8)
}

// chargeText is [Machine.Charge] for a string. One step can compare or hash all of it, so the run looks
// at the clock more often once it has a long one.
func (m *Machine) chargeText(bytes int) {
	if bytes > bytesPerClock/stepsPerClock {
		m.interval = min(m.interval, bytesPerClock/bytes)
	}
	m.Charge(bytes)
}

// SetDeadline replaces [Limits.Deadline] during a run.
func (m *Machine) SetDeadline(deadline time.Time) { m.left.Deadline = deadline }

// chargeStack charges the stack of the goroutine if it has not yet had this size in the run.
func (m *Machine) chargeStack(bytes int) {
	if bytes > m.paidStack {
		m.Charge(bytes - m.paidStack)
		m.paidStack = bytes
	}
}

// Step counts work, or aborts the run.
func (m *Machine) Step(n int) {
	m.unclocked += n
	if m.unclocked >= m.interval {
		m.checkTime()
	}
}

func (m *Machine) checkTime() {
	m.left.Steps -= m.unclocked
	m.unclocked = 0
	if m.left.Steps < 0 || time.Until(m.left.Deadline) <= 0 {
		m.Abort(ErrTime)
	}
}
