package resp

import (
	"errors"
	"net"
	"os"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// This file keeps the answers that a Redis client does not read, so that the server can read on.

const (
	// outboxPatience is how long a write of answers waits before the server looks for more commands.
	outboxPatience = 20 * time.Millisecond
	// tlsWriteTimeout limits the writes that TLS makes by itself, as in the handshake.
	tlsWriteTimeout = 5 * time.Second
)

// outboxConn is a connection that keeps the answers which the client does not read. It lies below TLS,
// because TLS cannot continue a write after a timeout. Only the task of the client may write.
type outboxConn struct {
	net.Conn
	// Answering is set while answers are written, and not the messages of TLS itself.
	Answering bool
	unsent    []byte
	// deadlineSet is when Write last set the deadline. One is used for many writes.
	deadlineSet time.Time
}

// Write sends a record of TLS. One with answers is treated as in [outboxConn.WriteAnswers].
func (o *outboxConn) Write(b []byte) (int, error) {
	if !o.Answering && o.Empty() {
		o.allow(tlsWriteTimeout)
		return o.Conn.Write(b)
	}
	if err := o.WriteAnswers(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteAnswers waits only briefly for the client to read. The caller must then send the rest with Retry.
func (o *outboxConn) WriteAnswers(parts ...[]byte) error {
	if !o.Empty() {
		o.keep(parts, 0)
		return nil
	}
	if time.Since(o.deadlineSet) > outboxPatience/2 {
		o.allow(outboxPatience)
		o.deadlineSet = time.Now()
	}
	sent, err := task.WriteParts(o.Conn, parts...)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		o.keep(parts, sent)
		return nil
	}
	return err
}

// keep adds some parts to the unsent answers, except for the bytes that were sent.
func (o *outboxConn) keep(parts [][]byte, sent int) {
	for _, part := range parts {
		skipped := min(sent, len(part))
		sent -= skipped
		o.unsent = append(o.unsent, part[skipped:]...)
	}
}

// Retry sends as much as the client reads within a time, and returns how many bytes that was.
func (o *outboxConn) Retry(wait time.Duration) (sent int, err error) {
	o.allow(wait)
	n, err := o.Conn.Write(o.unsent)
	o.unsent = o.unsent[n:]
	if len(o.unsent) == 0 {
		o.unsent = nil
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}
	return n, err
}

// Empty reports whether all answers are sent.
func (o *outboxConn) Empty() bool { return len(o.unsent) == 0 }

// Len returns the size of the unsent answers.
func (o *outboxConn) Len() int { return len(o.unsent) }

// Memory returns how many bytes the unsent answers hold.
func (o *outboxConn) Memory() int { return cap(o.unsent) }

// allow sets the time for the next write.
func (o *outboxConn) allow(wait time.Duration) {
	o.deadlineSet = time.Time{}
	_ = o.SetWriteDeadline(time.Now().Add(wait)) // it fails only if the connection is closed
}
