package resp

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// limit is how long a test waits for something that must happen.
const limit = await.Timeout

// listener returns the port of a server.
type listener func(t *testing.T) Port

func polledConns(t *testing.T) Port {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return Port{Listener: l}
}

// plainListener accepts connections that the event loop cannot serve.
type plainListener struct{ net.Listener }

func (l plainListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return struct{ net.Conn }{conn}, err
}

// each runs the test twice: with clients that an event loop serves, and with
// one goroutine per client.
func each(t *testing.T, test func(t *testing.T, listen listener)) {
	t.Helper()
	t.Run("loop", func(t *testing.T) { test(t, polledConns) })
	t.Run("goroutines", func(t *testing.T) {
		test(t, func(t *testing.T) Port { return Port{Listener: plainListener{polledConns(t)}} })
	})
}

// serve runs a server in front of the store and returns its address.
func serve(t *testing.T, listen listener, s *store, edit func(*Options)) (*Server, string) {
	t.Helper()
	m := testMap()
	o := Options{Node: "a", Map: func() *clusterkit.Map { return m }, Store: s, Parts: s, Keyspace: s, Logger: slog.New(slog.DiscardHandler)}
	o.Recovered = func(value any) error { panic(value) }
	if edit != nil {
		edit(&o)
	}
	server := New(o)
	l := listen(t)
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return server, l.Addr().String()
}

// talker is a client that writes and reads the protocol directly.
type talker struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

func dial(t *testing.T, addr string) *talker {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(limit)); err != nil {
		t.Fatal(err)
	}
	return &talker{t, conn, bufio.NewReader(conn)}
}

// encode returns the encoded command. Its words are separated by spaces.
func encode(command string) string {
	words := strings.Split(command, " ")
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		b.WriteString(bulk(w))
	}
	return b.String()
}

func (c *talker) send(commands ...string) {
	c.t.Helper()
	var b strings.Builder
	for _, command := range commands {
		b.WriteString(encode(command))
	}
	if _, err := io.WriteString(c.conn, b.String()); err != nil {
		c.t.Fatal(err)
	}
}

// receive returns the next answer as one line, with arrays in brackets and bulk
// strings in quotes.
func (c *talker) receive() string {
	c.t.Helper()
	line, err := c.in.ReadString('\n')
	if err != nil {
		c.t.Fatalf("no answer: %v", err)
	}
	line = strings.TrimSuffix(line, "\r\n")
	n, _ := strconv.ParseInt(line[1:], 10, 64)
	switch {
	case (line[0] == '$' || line[0] == '=') && n >= 0:
		b := make([]byte, n+2)
		if _, err := io.ReadFull(c.in, b); err != nil {
			c.t.Fatal(err)
		}
		return fmt.Sprintf("%q", b[:n])
	case line[0] == '$' || line == "*-1":
		return "nil"
	case line[0] == '*':
		all := make([]string, n)
		for i := range all {
			all[i] = c.receive()
		}
		return "[" + strings.Join(all, " ") + "]"
	default:
		return line
	}
}

func (c *talker) want(command, answer string) {
	c.t.Helper()
	c.send(command)
	if got := c.receive(); got != answer {
		c.t.Errorf("%s: got %s, want %s", command, got, answer)
	}
}

// closed waits until the server closes the connection.
func (c *talker) closed() {
	c.t.Helper()
	if b, err := io.ReadAll(c.in); err != nil || len(b) > 0 {
		c.t.Errorf("the connection is not closed: %q, %v", b, err)
	}
}

func TestPipelinedCommandsRunConcurrently(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		s.commit = make(chan struct{})
		_, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		var sent []string
		for i := range 100 {
			sent = append(sent, fmt.Sprintf("INCRBY k %d", i), "GET k")
		}
		c.send(append(sent, "PING", "GET k")...)
		for s.begun.Load() < 200 {
			select {
			case s.commit <- struct{}{}: // the packets may arrive one at a time
			case <-time.After(time.Millisecond):
			}
		}
		close(s.commit)
		sum := 0
		for i := range 100 {
			sum += i
			if got := c.receive(); got != fmt.Sprintf(":%d", sum) {
				t.Fatalf("increment %d: %s", i, got)
			}
			if got := c.receive(); got != fmt.Sprintf("%q", fmt.Sprint(sum)) {
				t.Fatalf("get %d: %s", i, got)
			}
		}
		if got := c.receive() + c.receive(); got != `+PONG"4950"` {
			t.Errorf("in the end: %s", got)
		}
		if s.most.Load() < 2 {
			t.Error("commands were executed one by one")
		}
	})
}

func TestAnswersThatFillNoBuffer(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		_, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		value := strings.Repeat("v", limits.Small.Value)
		c.want("SET k "+value, "+OK")
		for range 3 {
			c.send("GET k", "MGET k k k")
		}
		for range 3 {
			c.expect(bulk(value))
			c.expect("*3\r\n" + strings.Repeat(bulk(value), 3))
		}
		c.want("SET k "+value+"v", "-LIMIT value: 1048576 bytes, at most 1048575 are allowed")
		c.want("SET k "+value+value, "-LIMIT value: 2097150 bytes, at most 1048575 are allowed")
		c.want("PING", "+PONG")
	})
}

func TestProtocolErrorsEndTheConnection(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		_, addr := serve(t, listen, newStore(), nil)
		c := dial(t, addr)
		if _, err := io.WriteString(c.conn, encode("SET k v")+"*1\r\n$-7\r\n"); err != nil {
			t.Fatal(err)
		}
		if got := c.receive() + c.receive(); got != "+OK-ERR Protocol error: invalid bulk length" {
			t.Errorf("got %s", got)
		}
		c.closed()
	})
}

func TestTooManyClients(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		const most = 8
		s := newStore()
		s.commit = make(chan struct{})
		server, addr := serve(t, listen, s, func(o *Options) { o.MaxClients = most })
		commit := sync.OnceFunc(func() { close(s.commit) })
		defer commit()
		idle := dial(t, addr)
		var busy []*talker
		for i := range most {
			c := dial(t, addr)
			c.send("SET k v")
			await.True(t, "the client is busy", func() bool { return int(s.inFlight.Load()) > i })
			busy = append(busy, c)
		}
		idle.closed()
		await.True(t, "all clients wait for a commit", server.conns.Crowded)
		refused := dial(t, addr)
		if got := refused.receive(); got != "-ERR max number of clients reached" {
			t.Errorf("with %d busy clients: %s", most, got)
		}
		refused.closed()
		commit()
		for _, c := range busy {
			if got := c.receive(); got != "+OK" {
				t.Errorf("a busy client got %s", got)
			}
		}
		busy[0].want("QUIT", "+OK")
		busy[0].closed()
		await.True(t, "there is room for another", func() bool {
			another := dial(t, addr)
			another.send("PING")
			return another.receive() == "+PONG"
		})
	})
}

// large returns a store with 4 values that add up to an answer of 4 MB, and the
// command that reads them.
func large() (s *store, mget string) {
	s, mget = newStore(), "MGET"
	for i := range 4 {
		key := fmt.Sprintf("{k}%d", i)
		s.put(key, make([]byte, 1<<20-1))
		mget += " " + key
	}
	return s, mget
}

// A client sends many requests for large values. The server holds only a few of
// the answers in memory.
func TestLargeAnswersAreSentAtOnce(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s, mget := large()
		stop := s.commitAll()
		defer stop()
		_, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		const requests = 20
		c.send(slices.Repeat([]string{mget}, requests)...)
		for range requests {
			if _, err := io.CopyN(io.Discard, c.in, int64(len("*4\r\n")+4*len("$1048575\r\n\r\n")+4*(1<<20-1))); err != nil {
				t.Fatal(err)
			}
		}
		c.want("PING", "+PONG")
		if most := s.most.Load(); most > 3 {
			t.Errorf("%d answers of 4 MB were held at a time", most)
		}
	})
}

// empty reports whether the server has no clients.
func (s *Server) empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clients) == 0
}

func TestIdleClients(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		_, addr := serve(t, listen, newStore(), func(o *Options) { o.IdleTimeout = 50 * time.Millisecond })
		c := dial(t, addr)
		c.want("PING", "+PONG")
		c.closed()
	})
}

func TestWriteTimeout(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		server, addr := serve(t, listen, s, func(o *Options) { o.WriteTimeout = 50 * time.Millisecond })
		c := dial(t, addr)
		c.want("SET k "+strings.Repeat("v", 1<<20-1), "+OK")
		go func() {
			for range 100 {
				if _, err := io.WriteString(c.conn, encode("GET k")); err != nil {
					return
				}
			}
		}()
		await.True(t, "the client is gone", server.empty)
	})
}

func TestShutdownAnswersCommandsInFlight(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		s.commit = make(chan struct{})
		server, addr := serve(t, listen, s, nil)
		idle, busy := dial(t, addr), dial(t, addr)
		idle.want("PING", "+PONG")
		busy.send("SET k v")
		await.True(t, "the write is in flight", func() bool { return s.begun.Load() == 1 })
		done := make(chan error, 1)
		go func() { done <- server.Shutdown(t.Context()) }()
		idle.closed()
		select {
		case err := <-done:
			t.Fatalf("Shutdown did not wait for the write: %v", err)
		default:
		}
		s.commit <- struct{}{}
		if got := busy.receive(); got != "+OK" {
			t.Errorf("the write: %s", got)
		}
		busy.closed()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if conn, err := net.Dial("tcp", addr); err == nil {
			conn.Close()
			t.Error("the server still accepts clients")
		}
	})
}

func TestShutdownWithoutTime(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		server, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		c.want("SET k "+strings.Repeat("v", 1<<20-1), "+OK")
		go func() { // the client's goroutine blocks on answers that the client does not read
			for range 100 {
				if _, err := io.WriteString(c.conn, encode("GET k")); err != nil {
					return
				}
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		<-ctx.Done()
		if err := server.Shutdown(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("shutdown: %v", err)
		}
	})
}

// A client that waits for a write does not delay other clients.
func TestOneClientWaitsAlone(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		s.hold = make(chan struct{})
		_, addr := serve(t, listen, s, nil)
		held, other := dial(t, addr), dial(t, addr)
		held.send("SET k v", "PING", "GET k")
		await.True(t, "the write is in flight", func() bool { return s.begun.Load() == 1 })
		other.want("PING", "+PONG")
		other.want("GET absent", "nil")
		close(s.hold)
		for _, want := range []string{"+OK", "+PONG", `"v"`} {
			if got := held.receive(); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

// A client that does not read for a while receives all of its answers, and does
// not delay other clients.
func TestAnswersThatWaitForTheClient(t *testing.T) {
	need.Time(t)
	each(t, func(t *testing.T, listen listener) {
		_, addr := serve(t, listen, newStore(), nil)
		c, other := dial(t, addr), dial(t, addr)
		value := strings.Repeat("v", limits.Small.Value)
		c.want("SET k "+value, "+OK")
		const gets = 40
		sent := make(chan error, 1)
		go func() {
			_, err := io.WriteString(c.conn, strings.Repeat(encode("GET k"), gets))
			sent <- err
		}()
		for range 100 {
			other.want("STRLEN k", fmt.Sprintf(":%d", len(value)))
		}
		for range gets {
			_ = c.conn.SetDeadline(time.Now().Add(limit)) // a busy machine needs longer for all
			got := make([]byte, len(bulk(value)))
			if _, err := io.ReadFull(c.in, got); err != nil || string(got) != bulk(value) {
				t.Fatalf("the answer %.20q, %v", got, err)
			}
		}
		if err := <-sent; err != nil {
			t.Error(err)
		}
	})
}

// Requests that arrive before the end of the stream are answered.
func TestClientsThatSendNoMore(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		s.commit = make(chan struct{})
		_, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		c.send("SET k v", "GET k")
		if err := c.conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		s.commit <- struct{}{} // of the write
		s.commit <- struct{}{} // of the read
		if got := c.receive(); got != "+OK" {
			t.Errorf("the write: %s", got)
		}
		if got := c.receive(); got != `"v"` {
			t.Errorf("the read: %s", got)
		}
		c.closed()
	})
}

// Clients connect and disconnect, also while their requests are in flight.
func TestClientsComeAndGo(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		stop := s.commitAll()
		server, addr := serve(t, listen, s, nil)
		var clients sync.WaitGroup
		for client := range 8 {
			clients.Go(func() {
				for round := range 40 {
					c := dial(t, addr)
					key := fmt.Sprintf("k%d.%d", client, round)
					c.send("SET "+key+" v", "GET "+key, "INCR n"+key)
					if round%2 == 0 {
						for _, want := range []string{"+OK", `"v"`, ":1"} {
							if got := c.receive(); got != want {
								t.Errorf("got %s, want %s", got, want)
							}
						}
					}
					c.conn.Close()
				}
			})
		}
		clients.Wait()
		await.True(t, "all clients are gone", server.empty)
		stop()
	})
}

func TestShutdownWithWaitingClients(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		s.hold = make(chan struct{})
		server, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		c.send("SET k v")
		await.True(t, "the write is in flight", func() bool { return s.begun.Load() == 1 })
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if err := server.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("shutdown: %v", err)
		}
	})
}

// A client that keeps sending does not delay the shutdown of the server.
func TestShutdownBesideAStream(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		stop := s.commitAll()
		server, addr := serve(t, listen, s, nil)
		c := dial(t, addr)
		var both sync.WaitGroup
		both.Go(func() { _, _ = io.Copy(io.Discard, c.in) })
		both.Go(func() {
			sets := strings.Repeat(encode("SET k v"), 10)
			for {
				if _, err := io.WriteString(c.conn, sets); err != nil {
					return
				}
			}
		})
		await.True(t, "writes are in flight", func() bool { return s.begun.Load() > 1000 })
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		if err := server.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		both.Wait()
		stop()
	})
}

// A client that sends requests but does not read the answers is closed after
// the write timeout.
func TestClientsThatDoNotReadTheirAnswers(t *testing.T) {
	each(t, func(t *testing.T, listen listener) {
		s := newStore()
		server, addr := serve(t, listen, s, func(o *Options) { o.WriteTimeout = 50 * time.Millisecond })
		c := dial(t, addr)
		c.want("SET k "+strings.Repeat("v", limits.Small.Value), "+OK")
		c.send(slices.Repeat([]string{"GET k"}, 100)...)
		await.True(t, "the client is gone", func() bool {
			_, _ = io.WriteString(c.conn, "\r\n")
			return server.empty()
		})
	})
}

// The event loop serves a client with many commands or large answers in several rounds, so that
// others get their turn.
func TestVisits(t *testing.T) {
	s := newStore()
	s.put("k", make([]byte, writeAt))
	for _, tc := range []struct {
		command, answer string
		count, rounds   int
	}{
		{"PING", "+PONG\r\n", 3*commandsPerYield + 1, 4},
		{"GET k", bulk(string(make([]byte, writeAt))), 10, 11},
	} {
		conn := &recording{in: strings.NewReader(strings.Repeat(encode(tc.command), tc.count))}
		c := New(Options{Store: s, Map: testMap}).newClient(1)
		c.attach(conn, nil)
		c.conn.counted = c.server.conns.Add(conn)
		c.meter.Conn = c.server.opts.Clients.Embedded()
		tasks, rounds := task.NewScheduler(func() {}), 0
		tasks.Go(func(t *task.Task) {
			c.caller.Task = t
			c.serve()
		})
		for live := 1; live > 0; live, _ = tasks.Len() {
			tasks.Run(new(task.Round))
			rounds++
		}
		tasks.Close()
		if rounds != tc.rounds || conn.out.String() != strings.Repeat(tc.answer, tc.count) {
			t.Errorf("%s: %d bytes in %d rounds, want %d rounds", tc.command, conn.out.Len(), rounds, tc.rounds)
		}
	}
}

// recording is a connection that never blocks.
type recording struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (r *recording) Read(b []byte) (int, error)     { return r.in.Read(b) }
func (r *recording) Write(b []byte) (int, error)    { return r.out.Write(b) }
func (*recording) SetReadDeadline(time.Time) error  { return nil }
func (*recording) SetWriteDeadline(time.Time) error { return nil }

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }
