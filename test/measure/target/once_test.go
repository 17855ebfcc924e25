package target

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// serve accepts connections and calls do for each, until the test ends.
func serve(t *testing.T, do func(conn net.Conn, in *bufio.Reader)) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer conn.Close()
				do(conn, bufio.NewReader(conn))
			})
		}
	})
	t.Cleanup(func() { l.Close(); running.Wait() })
	return l.Addr().String()
}

// readCommand reads one command of the Redis protocol.
func readCommand(in *bufio.Reader) ([]string, error) {
	var n int
	if _, err := fmt.Fscanf(in, "*%d\r\n", &n); err != nil {
		return nil, err
	}
	words := make([]string, n)
	for i := range words {
		var size int
		if _, err := fmt.Fscanf(in, "$%d\r\n", &size); err != nil {
			return nil, err
		}
		word := make([]byte, size+2)
		if _, err := io.ReadFull(in, word); err != nil {
			return nil, err
		}
		words[i] = string(word[:size])
	}
	return words, nil
}

// redisThat starts a server for all slots. It responds to each INCRBY with the
// result of incr. If that is "", the server closes the connection.
func redisThat(t *testing.T, incr func(nth int64) string) (addr string, received *atomic.Int64) {
	received = new(atomic.Int64)
	addr = serve(t, func(conn net.Conn, in *bufio.Reader) {
		host, port, _ := net.SplitHostPort(conn.LocalAddr().String())
		for {
			words, err := readCommand(in)
			if err != nil {
				return
			}
			answer := "-ERR unknown command\r\n"
			switch strings.ToUpper(words[0]) {
			case "SET":
				answer = "-ERR syntax error\r\n"
			case "CLUSTER":
				answer = fmt.Sprintf("*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$%d\r\n%s\r\n:%s\r\n$2\r\nid\r\n", len(host), host, port)
			case "INCRBY":
				if answer = incr(received.Add(1)); answer == "" {
					return
				}
			}
			fmt.Fprint(conn, answer)
		}
	})
	return addr, received
}

// If the connection breaks after an operation was sent, the outcome is unknown.
// The target must not send the operation again.
func TestNothingIsRepeated(t *testing.T) {
	increment := Op{Kind: Increment, Key: "k", Delta: 1}
	for _, protocol := range []string{RESP, RESPCluster} {
		for answer, want := range map[string]Outcome{
			"":                            Unknown,
			"-UNKNOWN whether it was\r\n": Unknown,
			"-CLUSTERDOWN no primary\r\n": Failed,
			"-LOADING the dataset\r\n":    Failed,
			"-READONLY a replica\r\n":     Failed,
			"-ERR no\r\n":                 Failed,
			":1\r\n":                      OK,
		} {
			addr, received := redisThat(t, func(int64) string { return answer })
			store := open(t, protocol, Options{Endpoints: []string{addr}})
			_, err := store.Do(t.Context(), increment)
			if got := OutcomeOf(err); got != want || received.Load() != 1 {
				t.Errorf("%s, answer %q: %v after %d commands, want %v after one: %v", protocol, answer, got, received.Load(), want, err)
			}
		}
	}
	t.Run(HTTP, func(t *testing.T) {
		for _, op := range []Op{increment, {Kind: Set, Key: "k", Value: []byte("v")}, {Kind: Delete, Key: "k"}} {
			var received atomic.Int64
			addr := serve(t, func(_ net.Conn, in *bufio.Reader) {
				if r, err := http.ReadRequest(in); err == nil {
					_, _ = io.Copy(io.Discard, r.Body)
					received.Add(1)
				}
			})
			store := open(t, HTTP, Options{Endpoints: []string{addr, addr}})
			_, err := store.Do(t.Context(), op)
			if OutcomeOf(err) != Unknown || received.Load() != 1 {
				t.Errorf("%s: %v after %d requests: %v", op.Kind, OutcomeOf(err), received.Load(), err)
			}
		}
	})
}

// A plain Redis client skips a server that refuses connections. It does not repeat a
// write on another server after a connection broke.
func TestPlainRedisClientChangesServers(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dead := l.Addr().String()
	l.Close()
	breaking, lost := redisThat(t, func(int64) string { return "" })
	working, executed := redisThat(t, func(int64) string { return ":1\r\n" })
	store := open(t, RESP, Options{Endpoints: []string{dead, breaking, working}})
	outcomes := map[Outcome]int64{}
	for range 20 {
		_, err := store.Do(t.Context(), Op{Kind: Increment, Key: "k", Delta: 1})
		outcomes[OutcomeOf(err)]++
	}
	if outcomes[Failed] != 0 || outcomes[Unknown] != lost.Load() || outcomes[OK] != executed.Load() || lost.Load() == 0 || executed.Load() <= lost.Load() {
		t.Errorf("outcomes %v after %d lost and %d executed commands", outcomes, lost.Load(), executed.Load())
	}
}

func TestMovedIsFollowed(t *testing.T) {
	there, executed := redisThat(t, func(int64) string { return ":7\r\n" })
	here, asked := redisThat(t, func(int64) string { return fmt.Sprintf("-MOVED 1 %s\r\n", there) })
	store := open(t, RESPCluster, Options{Endpoints: []string{here}})
	for range 3 {
		r, err := store.Do(t.Context(), Op{Kind: Increment, Key: "k", Delta: 1})
		if err != nil || r.Number != 7 {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	if executed.Load() != 3 || asked.Load() == 0 {
		t.Errorf("%d asked here, %d executed there", asked.Load(), executed.Load())
	}
	loop, asked := redisThat(t, func(int64) string { return "-MOVED 1 " + here + "\r\n" })
	store = open(t, RESPCluster, Options{Endpoints: []string{loop}})
	if _, err := store.Do(t.Context(), Op{Kind: Increment, Key: "k"}); err != nil {
		t.Errorf("moved twice: %v", err)
	}
	if asked.Load() != 1 {
		t.Errorf("%d asked in front", asked.Load())
	}
}

// Nodes in containers name only the port.
func TestMovedWithoutAHost(t *testing.T) {
	there, _ := redisThat(t, func(int64) string { return ":7\r\n" })
	here, _ := redisThat(t, func(int64) string { return "-MOVED 1 " + strings.TrimPrefix(there, "127.0.0.1") + "\r\n" })
	if _, err := open(t, RESPCluster, Options{Endpoints: []string{here}}).Do(t.Context(), Op{Kind: Increment, Key: "k"}); err != nil {
		t.Error(err)
	}
}

// errorReply is an error that a Redis server has sent.
type errorReply string

func (e errorReply) Error() string { return string(e) }
func (errorReply) RedisError()     {}

func TestMovedToIPv6(t *testing.T) {
	for _, to := range []string{"::1:7001", "[::1]:7001"} {
		if addr, _ := movedTo(errorReply("MOVED 1 " + to)); addr != "[::1]:7001" {
			t.Errorf("%s is read as %q", to, addr)
		}
	}
}

func TestStoresWithoutUsersGetNoToken(t *testing.T) {
	for protocol, reply := range map[string]string{RESP: "+PONG\r\n", HTTP: "HTTP/1.1 204 No Content\r\n\r\n"} {
		addr := serve(t, func(conn net.Conn, in *bufio.Reader) {
			if _, err := in.ReadString('\n'); err == nil {
				fmt.Fprint(conn, reply)
			}
		})
		o := Options{Endpoints: []string{addr}, Login: identity.Login{Token: "a.b"}}
		if login, err := ChooseLogin(t.Context(), protocol, o); login.Token != "" || err != nil {
			t.Errorf("%s: %+v, %v", protocol, login, err)
		}
	}
}

// The target for a single server does not follow MOVED. Its error names the
// target that does.
func TestMovedFromOneServer(t *testing.T) {
	addr, _ := redisThat(t, func(int64) string { return "-MOVED 866 127.0.0.1:1\r\n" })
	store := open(t, RESP, Options{Endpoints: []string{addr}})
	_, err := store.Do(t.Context(), Op{Kind: Increment, Key: "k", Delta: 1})
	if OutcomeOf(err) != Failed || !strings.Contains(err.Error(), RESPCluster) {
		t.Errorf("outcome %v, error %v", OutcomeOf(err), err)
	}
}

// The target skips a node that refuses connections. After a missing response, it
// avoids the node for a while.
func TestHTTPLeavesOutDeadNodes(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	dead := l.Addr().String()
	l.Close()
	alive := serve(t, func(conn net.Conn, in *bufio.Reader) {
		for {
			if _, err := http.ReadRequest(in); err != nil {
				return
			}
			fmt.Fprintf(conn, "HTTP/1.1 204 No Content\r\n%s: 1.1\r\n\r\n", kvwire.HeaderVersion)
		}
	})
	store := open(t, HTTP, Options{Endpoints: []string{dead, alive, dead}})
	for range 10 {
		if _, err := store.Do(t.Context(), Op{Kind: Set, Key: "k"}); err != nil {
			t.Fatal(err)
		}
	}
	if store, err = newHTTP(Options{Endpoints: []string{dead}, Timeout: defaultTimeout}); err != nil {
		t.Fatal(err)
	}
	if _, err := store.Do(t.Context(), Op{Kind: Set, Key: "k"}); OutcomeOf(err) != Failed {
		t.Errorf("%v: %v", OutcomeOf(err), err)
	}
}

func TestConnectionsAreBounded(t *testing.T) {
	release := make(chan struct{})
	var under, most atomic.Int64
	m := NewMemory()
	m.Intercept = func(_ context.Context, op Op, execute func(Op) (Result, error)) (Result, error) {
		n := under.Add(1)
		defer under.Add(-1)
		for was := most.Load(); n > was && !most.CompareAndSwap(was, n); was = most.Load() {
		}
		<-release
		return execute(op)
	}
	store := &limited{m, make(chan struct{}, 3)}
	var clients sync.WaitGroup
	for range 20 {
		clients.Go(func() {
			if _, err := store.Do(t.Context(), Op{Kind: Get, Key: "k"}); err != nil {
				t.Error(err)
			}
		})
	}
	await.True(t, "three operations", func() bool { return under.Load() == 3 })
	waiting, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := store.Do(waiting, Op{Kind: Set, Key: "k"}); OutcomeOf(err) != Failed {
		t.Errorf("a set without a connection: %v", err)
	}
	close(release)
	clients.Wait()
	if most.Load() != 3 {
		t.Errorf("%d at once", most.Load())
	}
}

func TestOpenRefuses(t *testing.T) {
	for _, tc := range []struct {
		protocol string
		o        Options
		want     string
	}{
		{"memcached", Options{Endpoints: []string{"127.0.0.1:1"}}, "http, client, resp, resp-cluster"},
		{HTTP, Options{}, "endpoints is empty"},
		{HTTP, Options{Endpoints: []string{"nonsense"}}, "host:port"},
		{HTTP, Options{Endpoints: []string{"127.0.0.1:1"}, Timeout: -1}, "timeout"},
		{HTTP, Options{Endpoints: []string{"127.0.0.1:1"}, Connections: -1}, "connections"},
		{RESP, Options{Endpoints: []string{"127.0.0.1:1", "127.0.0.1:2"}}, "127.0.0.1:2: connect: connection refused"},
		{HTTP, Options{Endpoints: []string{"127.0.0.1:1", "127.0.0.1:2"}}, "127.0.0.1:2: connect: connection refused"},
		{Client, Options{Endpoints: []string{"127.0.0.1:1"}}, "does not answer"},
	} {
		if _, err := Open(t.Context(), tc.protocol, tc.o); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s %+v: %v, want %q", tc.protocol, tc.o, err, tc.want)
		}
	}
}
