package rawredis

import (
	"errors"
	"io"
	"os"
	"time"
)

// Want sends commands, and compares all that arrives until they are answered. script may be empty.
func (c *Conn) Want(script, want string) {
	c.t.Helper()
	must(c.t, c.Socket.SetDeadline(time.Now().Add(time.Minute)))
	if script != "" {
		c.Send(script)
	}
	if got := Brief(c.Drain()); got != want {
		c.t.Errorf("%.200q:\n got %.400q\nwant %.400q", script, got, want)
	}
}

// WantNext waits for messages, and compares them.
func (c *Conn) WantNext(want ...string) {
	c.t.Helper()
	must(c.t, c.Socket.SetDeadline(time.Now().Add(time.Minute)))
	for _, message := range want {
		if got := Brief([]Value{c.ReadPush()}); got != message {
			c.t.Errorf("got %q, want %q", got, message)
		}
	}
}

// WantEnd checks that the server closes the connection within a time, and sends nothing before.
func (c *Conn) WantEnd(within time.Duration) {
	c.t.Helper()
	_ = c.Socket.SetDeadline(time.Now().Add(within)) // it may be closed
	if rest, err := io.ReadAll(c.In); len(rest) > 0 || errors.Is(err, os.ErrDeadlineExceeded) {
		c.t.Errorf("the connection has not just ended: got %.200q, %v", rest, err)
	}
}
