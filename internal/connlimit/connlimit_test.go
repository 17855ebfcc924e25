package connlimit_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
)

type conn struct{ closed int }

func (c *conn) Close() error {
	c.closed++
	return nil
}

func TestTheLongestIdleMakesRoom(t *testing.T) {
	l := connlimit.New(3)
	var conns [3]conn
	var counted [3]*connlimit.Conn
	start := time.Now()
	for i := range conns {
		if !l.MakeRoom() {
			t.Fatalf("no room for connection %d of 3", i+1)
		}
		counted[i] = l.Add(&conns[i])
	}
	counted[0].SetIdle(start.Add(3 * time.Second))
	counted[1].SetBusy()
	counted[2].SetIdle(start.Add(2 * time.Second))
	for _, want := range []int{2, 0} {
		if !l.MakeRoom() || conns[want].closed != 1 {
			t.Fatalf("connection %d was not closed: %+v", want, conns)
		}
		l.Add(new(conn)).SetBusy()
	}
	if l.MakeRoom() || conns[1].closed != 0 {
		t.Errorf("a busy connection made room: %+v", conns)
	}
	counted[1].Remove()
	if !l.MakeRoom() || conns[1].closed != 0 {
		t.Error("there is no room after a connection has ended")
	}
}

func TestCrowdedBeforeFull(t *testing.T) {
	l := connlimit.New(16)
	var counted []*connlimit.Conn
	for i := range 16 {
		c := l.Add(new(conn))
		c.SetBusy()
		c.SetBusy()
		counted = append(counted, c)
		if got, want := l.Crowded(), i >= 14; got != want {
			t.Errorf("%d of 16 are busy: crowded %t", i+1, got)
		}
	}
	counted[0].SetIdle(time.Now())
	counted[1].Remove()
	if l.Crowded() {
		t.Error("14 of 16 are busy: crowded")
	}
}

// With an HTTP server, idle connections are closed to make room, and busy ones
// are not.
func TestHTTPServer(t *testing.T) {
	const most = 4
	arrived, release := make(chan struct{}), make(chan struct{})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/busy" {
			arrived <- struct{}{}
			<-release
		}
		fmt.Fprint(w, "done")
	}))
	server.Config.ConnState = connlimit.New(most).ConnState
	server.Start()
	defer server.Close()
	dial := func() net.Conn {
		c, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if err := c.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		return c
	}
	ask := func(c net.Conn, path string) {
		if _, err := io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
	}
	answered := func(c net.Conn) {
		t.Helper()
		resp, err := http.ReadResponse(bufio.NewReader(c), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			t.Fatal(err)
		}
	}
	closed := func(c net.Conn) {
		t.Helper()
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, net.ErrClosed) {
			t.Errorf("the connection is not closed: %v", err)
		} else if timeout := net.Error(nil); errors.As(err, &timeout) && timeout.Timeout() {
			t.Error("the connection is not closed in time")
		}
	}
	busy := dial()
	ask(busy, "/busy")
	<-arrived
	var idle []net.Conn
	for range 3 * most {
		idle = append(idle, dial())
	}
	last := len(idle) - 1
	for _, c := range idle[:len(idle)-(most-1)] {
		closed(c)
	}
	ask(idle[last], "/")
	answered(idle[last])
	for _, c := range idle[len(idle)-(most-1):] {
		ask(c, "/busy")
		<-arrived
	}
	closed(dial()) // all others are busy
	for range most {
		release <- struct{}{}
	}
	answered(busy)
	answered(idle[last])
}

// Connections of other nodes are not closed to make room for clients.
func TestKeptConnectionsStay(t *testing.T) {
	const most = 2
	l := connlimit.New(most)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { l.Keep(r) }))
	server.Config.ConnState, server.Config.ConnContext = l.ConnState, l.ConnContext
	server.Start()
	defer server.Close()
	reused := false
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { reused = i.Reused }})
	for range 2 {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := server.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		for range 2 * most {
			if !l.MakeRoom() {
				t.Fatal("silent connections make no room")
			}
			l.Add(new(conn))
		}
	}
	if !reused {
		t.Error("the connection of the peer was closed")
	}
}

// A request may arrive at the moment at which its connection makes room. Its answer would be lost.
func TestAConnectionThatHasMadeRoomNeverBecomesBusy(t *testing.T) {
	for range 2000 {
		l := connlimit.New(1)
		var c conn
		counted := l.Add(&c)
		mayExecute := make(chan bool)
		go func() { mayExecute <- counted.SetBusy() }()
		madeRoom := l.MakeRoom()
		if <-mayExecute == madeRoom || madeRoom != (c.closed == 1) {
			t.Fatalf("made room: %t, closed %d times, and its request disagrees", madeRoom, c.closed)
		}
		counted.SetIdle(time.Now())
		if madeRoom && counted.SetBusy() {
			t.Fatal("a closed connection has become busy")
		}
	}
}
