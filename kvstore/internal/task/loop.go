package task

import (
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// Connections are served as tasks. On Linux, an event loop runs the tasks of many
// connections in rounds. Code above the socket sees a [net.Conn] on every system.

// Loops are the event loops of a server. The zero value has none, and gives each connection a
// goroutine. One goroutine at a time may call the methods.
type Loops struct {
	loops   []*loop
	next    int
	running sync.WaitGroup
}

// Start starts one loop for every two processors. The other processors replicate and store what
// the clients write.
func (ls *Loops) Start() error {
	for range max(1, machine.Processors()/2) {
		l, err := newLoop()
		if l == nil { // without an error on a system that has no loops
			return err
		}
		ls.loops = append(ls.loops, l)
		ls.running.Go(l.run)
	}
	return nil
}

// LoopsSupport reports whether a loop could serve the connection. It needs a socket of the system.
func LoopsSupport(conn net.Conn) bool {
	_, ok := conn.(syscall.Conn)
	return ok
}

// PeerClosedAfter reports whether a loop serves the connection, and its peer has closed it after t.
func PeerClosedAfter(conn net.Conn, t time.Time) bool {
	polled, ok := conn.(interface{ peerClosedAfter(t time.Time) bool })
	return ok && polled.peerClosedAfter(t)
}

// WriteParts is like Write for several slices in turn. If a loop serves the connection and the socket has room,
// they share one system call, so the caller need not copy them together.
func WriteParts(conn net.Conn, parts ...[]byte) (sent int, err error) {
	gathered := 0
	if len(parts) > 1 {
		gathered = tryWriteParts(conn, parts)
	}
	for _, part := range parts {
		n := min(gathered, len(part))
		gathered -= n
		sent += n
		if n == len(part) {
			continue
		}
		n, err = conn.Write(part[n:])
		sent += n
		if err != nil {
			break
		}
	}
	return sent, err
}

// Take takes over a connection. The caller uses the result in its place, and calls start once.
// start runs a function as the task of the connection. Only that task may read and write. Any
// goroutine may set deadlines or close the connection.
func (ls *Loops) Take(conn net.Conn) (_ net.Conn, start func(func(*Task))) {
	ls.next++
	if len(ls.loops) > 0 {
		l := ls.loops[ls.next%len(ls.loops)]
		polled, start := l.take(conn)
		if polled != nil {
			return polled, start
		}
	}
	return conn, func(serve func(*Task)) {
		ls.running.Go(func() {
			t := New()
			defer t.Close()
			serve(t)
		})
	}
}

// Wait waits until all tasks have returned, and ends the loops.
func (ls *Loops) Wait() {
	for _, l := range ls.loops {
		l.stop()
	}
	ls.running.Wait()
}
