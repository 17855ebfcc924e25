package resp

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// smallBuffers limits what the kernel holds for a connection, so that short pipelines block.
func smallBuffers(conn net.Conn) {
	for {
		switch c := conn.(type) {
		case *net.TCPConn:
			_ = c.SetReadBuffer(128 << 10)
			_ = c.SetWriteBuffer(128 << 10)
			return
		case struct{ net.Conn }:
			conn = c.Conn
		case interface{ NetConn() net.Conn }:
			conn = c.NetConn()
		default:
			panic(fmt.Sprintf("a connection of type %T", conn))
		}
	}
}

type narrowListener struct{ net.Listener }

func (l narrowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		smallBuffers(conn)
	}
	return conn, err
}

// eachNarrow runs a test on each kind of connection, with small buffers on both sides.
func eachNarrow(t *testing.T, edit func(*Options), test func(*testing.T, *Server, *talker)) {
	eachWithTLS(t, func(t *testing.T, listen listener, dial dialer) {
		narrow := func(t *testing.T) Port {
			port := listen(t)
			port.Listener = narrowListener{port.Listener}
			return port
		}
		server, addr := serve(t, narrow, newStore(), edit)
		c := dial(t, addr)
		smallBuffers(c.conn)
		test(t, server, c)
	})
}

func (c *talker) expect(raw string) {
	c.t.Helper()
	got := make([]byte, len(raw))
	if _, err := io.ReadFull(c.in, got); err != nil || string(got) != raw {
		c.t.Fatalf("got %.100q, want %.100q: %v", got, raw, err)
	}
}

func TestPipelineThatIsSentBeforeAnyAnswerIsRead(t *testing.T) {
	need.Time(t)
	for name, tc := range map[string]struct{ rounds, size int }{
		"small values": {20_000, 100},
		"large values": {6, limits.Small.Value},
	} {
		t.Run(name, func(t *testing.T) {
			value := func(round int) string { return fmt.Sprintf("%08d", round) + strings.Repeat("v", tc.size-8) }
			var commands []string
			for round := range tc.rounds {
				commands = append(commands, "SET k "+value(round), "GET k")
			}
			eachNarrow(t, nil, func(t *testing.T, server *Server, c *talker) {
				c.send(commands...)
				for round := range tc.rounds {
					c.expect("+OK\r\n" + bulk(value(round)))
				}
				c.want("PING", "+PONG")
				await.True(t, "little memory is counted", func() bool { return server.buffers.Used() <= 2*input.KeptBuffer })
			})
		})
	}
}

// logBuffer is a log that a test reads while the server writes.
type logBuffer struct {
	mu    sync.Mutex
	lines bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.Write(b)
}

// take returns the lines since the last call.
func (l *logBuffer) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.lines.Reset()
	return l.lines.String()
}

// Each command has an answer, and exactly those without an error were executed.
func TestPipelineBeyondTheMemoryForClients(t *testing.T) {
	need.Time(t)
	const rounds = 8000
	var log logBuffer
	edit := func(o *Options) {
		o.MaxMemory = 2 << 20
		o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	}
	value := strings.Repeat("v", 1000)
	eachNarrow(t, edit, func(t *testing.T, server *Server, c *talker) {
		fmt.Fprint(c.conn, strings.Repeat(encode("ECHO "+value)+"INCR n\r\n", rounds))
		increments, refused := 0, 0
		for range 2 * rounds {
			got := c.receive()
			switch {
			case got == "-"+string(errOverflow):
				refused++
			case refused > 0:
				t.Fatalf("after a refusal: %.100s", got)
			case got[0] == ':':
				increments++
			}
		}
		c.closed()
		if refused == 0 || !strings.Contains(log.take(), "refusing the rest of a RESP pipeline") {
			t.Errorf("%d commands were refused, or the log does not say so", refused)
		}
		if executed := server.opts.Keyspace.(*store).begun.Load(); executed != int64(increments) {
			t.Errorf("%d increments were executed, and %d answered", executed, increments)
		}
		await.True(t, "no memory is counted", func() bool { return server.buffers.Used() == 0 })
	})
}

// A client that reads while it sends may send more than the memory for clients, however slow it is.
func TestPipelineOfAClientThatReadsSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rounds, most = 3000, 1 << 20
		server := New(Options{Store: newStore(), Map: testMap, MaxMemory: most})
		here, there := net.Pipe()
		server.admit(there, Port{})
		defer server.loops.Wait()
		defer here.Close()
		c := &talker{t, here, bufio.NewReader(here)}

		value := strings.Repeat("v", 1000)
		go fmt.Fprint(here, strings.Repeat(encode("ECHO "+value), rounds))
		var peak int64
		for round := range rounds {
			if round%20 == 0 {
				time.Sleep(overflowAfter / 2)
			}
			peak = max(peak, server.buffers.Used())
			c.expect(bulk(value))
		}
		if peak < most/2 || peak > most {
			t.Errorf("the client has used up to %d bytes", peak)
		}
	})
}

// The client is still sending when the server finds the error.
func TestProtocolErrorWithinALongPipelineArrives(t *testing.T) {
	eachNarrow(t, nil, func(t *testing.T, _ *Server, c *talker) {
		if _, err := fmt.Fprint(c.conn, "PING\nSET k it's\n"+strings.Repeat("PING\n", 400_000)); err != nil {
			t.Fatal(err)
		}
		c.expect("+PONG\r\n-ERR " + "Protocol error: unbalanced quotes in request" + "\r\n")
		c.closed()
	})
}
