// Package memnet is a TCP network in memory, for package clustertest and for the tests that
// cannot import it. All its waits let the time of a [testing/synctest] bubble advance.
//
// Data arrive in order and complete, and normally at once. A fault holds them back, and they
// arrive when it ends. Data are lost only if a host dies.
package memnet

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Network connects named hosts. Its methods may be called concurrently.
type Network struct {
	// mu guards everything in the network, including its connections.
	mu sync.Mutex
	// hosts has the current host of each name.
	hosts map[string]*Host
	// links has the ways that have a fault.
	links map[way]link
	// paused has the hosts whose process stands still, and closed those whose ports drop all traffic.
	paused, closed map[string]bool
	// backoff is set if a sender repeats dropped packets ever more rarely.
	backoff bool
	// changed wakes waiting dials when a way, a host or a listener has changed.
	changed *sync.Cond
}

// way is one direction of traffic between two hosts.
type way struct{ from, to string }

func (w way) back() way { return way{from: w.to, to: w.from} }

// link has the faults of a way.
type link struct {
	cut   bool
	delay time.Duration
	// rate is the bytes per second of each connection, or 0 for no limit.
	rate int
	// stalledUntil is the earliest time at which new data arrive.
	stalledUntil time.Time
}

// New returns a network without hosts.
func New() *Network {
	n := &Network{
		hosts:  make(map[string]*Host),
		links:  make(map[way]link),
		paused: make(map[string]bool),
		closed: make(map[string]bool),
	}
	n.changed = sync.NewCond(&n.mu)
	return n
}

// Cut holds back the traffic from one host to another until [Network.Heal].
func (n *Network) Cut(from, to string) {
	n.changeLink(way{from, to}, func(l *link) { l.cut = true })
}

// SetDelay sets the time that new data take from one host to another.
func (n *Network) SetDelay(from, to string, delay time.Duration) {
	n.changeLink(way{from, to}, func(l *link) { l.delay = delay })
}

// SetRate limits the bytes per second of each connection from one host to another. A write returns as soon
// as its data are in the sender's buffer, which holds 4 MiB.
func (n *Network) SetRate(from, to string, bytesPerSecond int) {
	n.changeLink(way{from, to}, func(l *link) { l.rate = bytesPerSecond })
}

// Delay returns the time that new data take from one host to another.
func (n *Network) Delay(from, to string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[way{from, to}].delay
}

// Stall holds back for some time what one host sends to another from now on.
func (n *Network) Stall(from, to string, d time.Duration) {
	n.changeLink(way{from, to}, func(l *link) { l.stalledUntil = time.Now().Add(d) })
}

func (n *Network) changeLink(w way, edit func(*link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.links[w]
	edit(&l)
	n.links[w] = l
	n.changed.Broadcast()
	for _, name := range []string{w.from, w.to} {
		if h := n.hosts[name]; h != nil {
			h.wake()
		}
	}
}

// ClosePorts holds back the traffic of all connections to a host until [Network.Heal], like a
// firewall that drops packets. The connections that the host opens itself still work.
func (n *Network) ClosePorts(name string) { n.change(func() { n.closed[name] = true }) }

// Heal ends all cuts, delays, rates and stalls, and opens all ports. Data that were sent during a delay
// or a stall keep their time of arrival.
func (n *Network) Heal() {
	n.change(func() {
		clear(n.links)
		clear(n.closed)
	})
}

// SetPaused holds back all traffic of a host, or ends that. Dials to it still succeed, because
// a kernel answers them and not a process.
func (n *Network) SetPaused(name string, paused bool) { n.change(func() { n.paused[name] = paused }) }

// IsPaused reports what [Network.SetPaused] has set for a host.
func (n *Network) IsPaused(name string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.paused[name]
}

// KillAll kills every host.
func (n *Network) KillAll() {
	n.mu.Lock()
	hosts := slices.Collect(maps.Values(n.hosts))
	n.mu.Unlock()
	for _, h := range hosts {
		h.Kill()
	}
}

// change runs f with the lock, and wakes everything that waits.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.changed.Broadcast()
	for _, h := range n.hosts {
		h.wake()
	}
}

// wake wakes everything that waits on a host. The caller holds the network's lock.
func (h *Host) wake() {
	for _, l := range h.listeners {
		l.changed.Broadcast()
	}
	for c := range h.conns {
		c.retransmit()
		c.changed.Broadcast()
	}
}

// dropped reports whether no packet gets through on a way. server is the host that accepts the
// connection. The caller holds the lock.
func (n *Network) dropped(w way, server string) bool {
	if w.from != w.to && n.closed[server] {
		return true
	}
	return n.links[w].cut || n.hosts[w.from].off || n.hosts[w.to].off
}

// held reports whether the data of a connection have to wait. The caller holds the lock.
func (n *Network) held(w way, server string) bool {
	return n.paused[w.from] || n.paused[w.to] || n.dropped(w, server)
}

// arrival returns when data that are sent now arrive, or the zero time for at once. The caller
// holds the lock.
func (n *Network) arrival(w way) time.Time {
	l := n.links[w]
	if l.delay == 0 && l.stalledUntil.IsZero() {
		return time.Time{}
	}
	sent := time.Now()
	if sent.Before(l.stalledUntil) {
		sent = l.stalledUntil
	}
	return sent.Add(l.delay)
}
