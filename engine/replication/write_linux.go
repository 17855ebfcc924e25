package replication

import (
	"net"
	"syscall"
)

// promptWriter writes to a socket without blocking. It does not allocate memory.
// Only one goroutine may use it at a time.
type promptWriter struct {
	conn syscall.RawConn
	send func(fd uintptr)

	p   []byte
	n   int
	err error
}

// newPromptWriter returns a writer for conn. If conn is not a socket, the writer
// takes no bytes.
func newPromptWriter(conn net.Conn) *promptWriter {
	w := &promptWriter{}
	if c, ok := conn.(syscall.Conn); ok {
		w.conn, _ = c.SyscallConn()
	}
	w.send = func(fd uintptr) {
		w.n, w.err = syscall.SendmsgN(int(fd), w.p, nil, nil, syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL)
	}
	return w
}

// write writes the part of p that the socket accepts at once, and returns its
// length. It does not report errors: the next blocking write does.
func (w *promptWriter) write(p []byte) int {
	if w.conn == nil {
		return 0
	}
	w.p = p
	// RawConn.Write would wait for other writers, and fail if the deadline of an
	// earlier write has passed.
	err := w.conn.Control(w.send)
	w.p = nil
	if err != nil || w.err != nil {
		return 0
	}
	return w.n
}
