package clustertest

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// maxSkipped keeps the clocks within the range of a [time.Duration].
const maxSkipped = 200 * 366 * 24 * time.Hour

// calendar has the time that all nodes of a cluster have skipped.
type calendar struct {
	skipped atomic.Int64
	jumped  wait.Broadcast
}

func (c *calendar) ahead() time.Duration { return time.Duration(c.skipped.Load()) }

// Skip moves the clocks by which stores expire values and run timers, on all nodes at once.
// It takes no time, however long d is. Leases, Go's timers and time.Now do not notice it.
//
// To a store it looks like an outage: the timers of objects run late, and Skip does not wait for
// them. Advance of package kvtest runs each timer at its time.
func (c *Cluster) Skip(d time.Duration) {
	c.tb.Helper()
	if d < 0 {
		c.tb.Fatalf("clustertest: Skip: %s is negative: time cannot run backwards", d)
	}
	if d > maxSkipped-c.day.ahead() {
		c.tb.Fatalf("clustertest: Skip: %s is too long: a cluster can skip 200 years in all", d)
	}
	c.day.skipped.Add(int64(d))
	c.day.jumped.Notify()
}

// Now returns the time of day in the cluster: that of time.Now, plus all that was skipped.
func (c *Cluster) Now() time.Time { return time.Now().Add(c.day.ahead()) }

// machineClocks implements [machine.Clocks] for one node.
type machineClocks struct {
	clock *Clock
	day   *calendar
}

func (m machineClocks) Uptime() time.Duration { return m.clock.Now() + m.day.ahead() }

func (m machineClocks) Resumed() <-chan struct{} { return m.day.jumped.Next() }

func (m machineClocks) Read() machine.Reading {
	ahead := m.day.ahead()
	m.clock.mu.Lock()
	defer m.clock.mu.Unlock()
	return machine.Reading{
		Wall:   time.Now().Add(m.clock.wallOffset + ahead),
		Uptime: m.clock.now() + ahead,
		Boot:   "boot-" + strconv.Itoa(m.clock.boots),
	}
}
