package links

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Pings use one connection to the Raft port. A firewall can leave that alone, and still refuse new
// connections or close the HTTP port. So a node also connects to both ports from time to time.

const (
	// A node checks each link every minCheckPause, but makes at most one check in checkPerLink.
	minCheckPause = 2 * time.Second
	checkPerLink  = 500 * time.Millisecond
	// droppedAfter is the duration of a dial which shows that packets were dropped. The kernel of
	// a process that is paused or busy still connects at once.
	droppedAfter = 500 * time.Millisecond
	// longOutage is the outage after which connections are replaced. Up to then, TCP recovers within
	// about a second.
	longOutage = 2500 * time.Millisecond
)

// portCheck checks the ports of one server.
type portCheck struct {
	monitor *Monitor
	link    *link
	// listens is the last process of the server that has accepted a connection on its HTTP port.
	listens string
	// outageBegan is when the link began to drop packets, and lastDropped is the start of the last
	// dial that was dropped. They are zero while there is no outage.
	outageBegan, lastDropped time.Time
}

// run checks the ports until the context ends.
func (c *portCheck) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.link.suspected:
		case <-time.After(c.monitor.checkPause()):
		}
		for began := time.Now(); !c.check(ctx) && ctx.Err() == nil; began = time.Now() {
			_ = sleep.For(ctx, retryPause-time.Since(began))
		}
	}
}

func (m *Monitor) checkPause() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(minCheckPause, time.Duration(len(m.links))*checkPerLink)
}

// check reports whether the ports are open.
func (c *portCheck) check(ctx context.Context) (open bool) {
	m, l := c.monitor, c.link
	began := time.Now()
	m.mu.Lock()
	process := l.process
	failsSince := earliest(l.failsSince(), began)
	m.mu.Unlock()

	ports := m.node.Ports(l.server, process)
	open = m.connects(ctx, ports.Raft) && c.httpOpen(ctx, ports, process)
	stalled := m.stalls.longest(time.Now()) >= minStall
	if time.Since(began) >= droppedAfter && !stalled {
		c.outageBegan = earliest(c.outageBegan, failsSince)
		c.lastDropped = began
	}

	m.mu.Lock()
	if open {
		l.portsFail = time.Time{}
	} else {
		l.portsFail = earliest(l.portsFail, began)
	}
	m.mu.Unlock()
	if open {
		c.endOutage(ports)
	}
	return open
}

// httpOpen reports whether the HTTP port is open, or need not be. A process that has refused every
// connection so far may still be starting, and may wait for its roles before it listens.
func (c *portCheck) httpOpen(ctx context.Context, ports Ports, process string) bool {
	if !ports.NeedsHTTP {
		return true
	}
	began := time.Now()
	if c.monitor.connects(ctx, ports.HTTP) {
		c.listens = process
		return true
	}
	refused := time.Since(began) < answerTimeout
	return refused && ports.MayListenLate && c.listens != process
}

// endOutage replaces the connections that have waited through a long outage.
func (c *portCheck) endOutage(ports Ports) {
	if !c.outageBegan.IsZero() && time.Since(c.outageBegan) >= longOutage {
		c.monitor.node.Dialer.reset([]string{ports.Raft, ports.HTTP}, c.lastDropped)
	}
	c.outageBegan = time.Time{}
	c.lastDropped = time.Time{}
}

func (m *Monitor) connects(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	conn, err := m.node.Dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}
