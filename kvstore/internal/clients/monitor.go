// Package clients observes the clients of one node, in all its APIs. Each request of a client ends here exactly
// once, however many requests to the router or pages of a scan it has needed.
//
//	monitor.go  the [Monitor]
//	conn.go     the open connections, and how an administrator closes them
//	meter.go    what happens at the end of each request
//	request.go  a meter with a clock, for a single request
//	slow.go     the log line and the list of slow requests
//	slowlog.go  the part of that list which SLOWLOG shows
//	usage.go    what the clients have cost
package clients

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Options configure a [Monitor].
type Options struct {
	// Node is the ID of this node.
	Node   string
	Logger *slog.Logger
	// Partition, if set, returns the partition of a key.
	Partition func(key []byte) (int, error)
}

// Monitor observes the clients of a node. It is safe for concurrent use.
type Monitor struct {
	opts       Options
	started    time.Time
	threshold  atomic.Int64 // a time.Duration
	onResponse atomic.Pointer[func(took time.Duration, err error)]
	slow       slowRequests
	// embedded stands for the application that embeds the node.
	embedded *Conn

	mu    sync.Mutex
	conns map[net.Conn]*Conn
	// settled has the usage since [Monitor.TakeUsage] of the connections that have closed or changed their sender.
	settled Tally
}

// New returns a monitor that considers no request slow.
func New(opts Options) *Monitor {
	m := &Monitor{opts: opts, started: time.Now(), conns: map[net.Conn]*Conn{}, settled: Tally{}}
	m.embedded = &Conn{monitor: m}
	return m
}

// OnResponse sets the function that is called for each request that has used the store. err is nil or of
// package api. The function must not block.
func (m *Monitor) OnResponse(f func(took time.Duration, err error)) { m.onResponse.Store(&f) }

// now returns the age of the monitor. That reads one clock, whereas [time.Now] reads two.
func (m *Monitor) now() time.Duration { return time.Since(m.started) }

// Embedded returns the connection that stands for the application which embeds the node. It never closes.
func (m *Monitor) Embedded() *Conn { return m.embedded }
