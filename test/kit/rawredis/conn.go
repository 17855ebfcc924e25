// Package rawredis is a Redis client for tests that keeps the exact bytes of each reply. A real
// client would hide the differences that these tests look for, such as the two forms of nil.
//
//	conn := rawredis.Dial(t, addr)
//	conn.Want("SET k 1;INCR k", "OK 2")
package rawredis

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// Conn is a connection that does not interpret commands or replies. Its errors fail the test.
type Conn struct {
	t      *testing.T
	Socket net.Conn
	In     *bufio.Reader
}

// NewConn uses a connection that the caller has opened, and must close.
func NewConn(t *testing.T, conn net.Conn) *Conn { return &Conn{t, conn, bufio.NewReader(conn)} }

// Dial connects to a port on loopback, until the test ends.
func Dial(t *testing.T, addr string) *Conn {
	socket, err := machine.TCP{}.DialContext(t.Context(), "tcp", addr)
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	return NewConn(t, socket)
}

// Do sends commands as a pipeline, and returns their replies.
func (c *Conn) Do(script []Step) (replies []Value) {
	var out []byte
	for _, s := range script {
		out = fmt.Appendf(out, "*%d\r\n", len(s.Args))
		for _, arg := range s.Args {
			out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	must(c.t, c.Socket.SetDeadline(time.Now().Add(time.Minute)))
	_, err := c.Socket.Write(out)
	must(c.t, err)
	for range script {
		replies = append(replies, c.Read())
	}
	return replies
}

// Read waits for the next reply.
func (c *Conn) Read() Value {
	line, err := c.In.ReadString('\n')
	must(c.t, err)
	v := Value{Raw: line, Text: line[1 : len(line)-2]}
	n, _ := strconv.Atoi(v.Text)
	switch kind := line[0]; {
	case (kind == '$' || kind == '=') && n >= 0:
		body := make([]byte, n+2)
		_, err := io.ReadFull(c.In, body)
		must(c.t, err)
		v.Raw, v.Text = line+string(body), string(body[:n])
	case kind == '*' || kind == '~' || kind == '%':
		if kind == '%' {
			n *= 2
		}
		raw := []string{line}
		for i := range n {
			v.Items = append(v.Items, c.Read())
			raw = append(raw, v.Items[i].Raw)
		}
		v.Raw = strings.Join(raw, "")
	}
	return v
}

// Send sends commands, and does not wait for replies.
func (c *Conn) Send(script string) {
	var out strings.Builder
	for _, s := range Steps(script) {
		out.WriteString("*" + strconv.Itoa(len(s.Args)) + "\r\n")
		for _, arg := range s.Args {
			out.WriteString("$" + strconv.Itoa(len(arg)) + "\r\n" + arg + "\r\n")
		}
	}
	_, err := c.Socket.Write([]byte(out.String()))
	must(c.t, err)
}

// ReadPush is like [Conn.Read], but also reads the items of a push.
func (c *Conn) ReadPush() Value {
	v := c.Read()
	if v.Raw[0] == '>' {
		count, _ := strconv.Atoi(v.Text)
		for range count {
			item := c.Read()
			v.Items = append(v.Items, item)
			v.Raw += item.Raw
		}
	}
	return v
}

// Drain returns all that the server sends before its answer to a new PING.
func (c *Conn) Drain() (received []Value) {
	c.Send("PING drained")
	for {
		v := c.ReadPush()
		if strings.HasSuffix(v.Raw, "drained\r\n") {
			return received
		}
		received = append(received, v)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
