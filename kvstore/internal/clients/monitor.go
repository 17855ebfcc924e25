// Package clients observes the clients of one node, in all its APIs. Each request of a client ends here exactly
// once, however many requests to the router or pages of a scan it has needed.
//
//	monitor.go  the [Monitor], and the count of requests
//	conn.go     the open connections, and how an administrator closes them
//	request.go  one request from its beginning to its end
//	slow.go     the log line and the list of slow requests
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
	m := &Monitor{opts: opts, conns: map[net.Conn]*Conn{}, settled: Tally{}}
	m.embedded = &Conn{monitor: m}
	return m
}

// OnResponse sets the function that [Monitor.Count] calls. It must not block.
func (m *Monitor) OnResponse(f func(took time.Duration, err error)) { m.onResponse.Store(&f) }

// Count counts a request that has used the store. err is nil or of package api.
func (m *Monitor) Count(took time.Duration, err error) {
	if onResponse := m.onResponse.Load(); onResponse != nil {
		(*onResponse)(took, err)
	}
}

// Embedded returns the connection that stands for the application which embeds the node. It never closes.
func (m *Monitor) Embedded() *Conn { return m.embedded }
