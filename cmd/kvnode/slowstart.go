package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

const (
	// slowStart is how long the store may take to open before probes are answered without it.
	slowStart = 10 * time.Second
	// maxHeld limits the connections that wait for the store. The oldest one is closed first.
	maxHeld = 1024
	// maxProbeBytes limits the request of a probe.
	maxProbeBytes = 4 << 10
)

// startingListener is the HTTP listener of a node whose store is still opening. That takes a time that
// grows with the data, so no timeout of a liveness probe would fit all nodes.
//
// It answers GET /livez itself, with or without TLS. All other connections wait, and Accept returns
// them with their requests unread.
type startingListener struct {
	*net.TCPListener
	ck   *clusterkit.ClusterKit
	work sync.WaitGroup

	mu   sync.Mutex
	held []*heldConn
}

// heldConn is a connection that waits for the store.
type heldConn struct {
	net.Conn
	socket *net.TCPConn
	// secured is set if the node has answered the TLS handshake of a client.
	secured bool
}

// answerProbesDuring calls open, and answers liveness probes if that takes longer than a delay. It
// returns the listener to serve afterwards.
func answerProbesDuring(listener net.Listener, ck *clusterkit.ClusterKit, delay time.Duration, open func()) net.Listener {
	tcp, isTCP := listener.(*net.TCPListener)
	if !isTCP {
		open()
		return listener
	}
	l := &startingListener{TCPListener: tcp, ck: ck}
	accepted := make(chan struct{})
	slow := time.AfterFunc(delay, func() {
		defer close(accepted)
		l.holdConnections()
	})
	open()
	if slow.Stop() {
		return listener
	}
	// A deadline in the past ends a wait. Setting one fails only on a closed socket.
	_ = l.SetDeadline(time.Now())
	<-accepted
	_ = l.SetDeadline(time.Time{})
	l.work.Wait()
	l.closeAbandoned()
	return l
}

func (l *startingListener) holdConnections() {
	for {
		socket, err := l.AcceptTCP()
		if err != nil {
			return
		}
		conn, err := l.ck.SecureHTTP(new(http.Server), acceptedSocket{l, socket}).Accept()
		if err != nil {
			return
		}
		held := &heldConn{Conn: conn, socket: socket}
		l.hold(held)
		l.work.Go(func() { l.inspect(held) })
	}
}

// acceptedSocket is a listener that returns a given connection.
type acceptedSocket struct {
	net.Listener
	socket net.Conn
}

func (a acceptedSocket) Accept() (net.Conn, error) { return a.socket, nil }

// inspect answers a connection if it begins with a probe. The handshakes of other nodes wait, so
// that they send no request here.
func (l *startingListener) inspect(conn *heldConn) {
	_ = conn.SetDeadline(time.Now().Add(healthTimeout))
	first := peek(conn.socket)
	if identity.IsClientHello(first) {
		conn.secured = true
		first = identity.Peek(conn.Conn, maxProbeBytes)
	}
	if !isProbe(first) {
		_ = conn.SetDeadline(time.Time{})
		return
	}
	l.release(conn)
	l.answer(conn)
}

func (l *startingListener) hold(conn *heldConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.held) == maxHeld {
		_ = l.held[0].Close()
		l.held = l.held[1:]
	}
	l.held = append(l.held, conn)
}

func (l *startingListener) release(conn *heldConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = slices.DeleteFunc(l.held, func(other *heldConn) bool { return other == conn })
}

// closeAbandoned closes the connections of TLS clients that have stopped waiting. Otherwise the store
// would execute a write long after its client has timed out.
func (l *startingListener) closeAbandoned() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var waiting []*heldConn
	for _, conn := range l.held {
		if conn.secured && isClosedByPeer(conn.socket) {
			_ = conn.Close()
			continue
		}
		waiting = append(waiting, conn)
	}
	l.held = waiting
}

// peek waits for the first bytes of a connection, and returns them without consuming them.
func peek(conn *net.TCPConn) []byte {
	socket, err := conn.SyscallConn()
	if err != nil {
		return nil
	}
	first := make([]byte, maxProbeBytes)
	length := 0
	_ = socket.Read(func(fd uintptr) (done bool) { // after an error, there is no request
		length, _, err = syscall.Recvfrom(int(fd), first, syscall.MSG_PEEK)
		return !errors.Is(err, syscall.EAGAIN)
	})
	return first[:max(length, 0)]
}

// isProbe reports whether the first bytes of a connection are the request of a liveness probe.
func isProbe(first []byte) bool {
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(first)))
	if err != nil || request.Method != http.MethodGet || request.URL.Path != "/livez" {
		return false
	}
	// The Go client sends this request too, before it trusts the connection with a write. Without a
	// response, it turns to another node.
	isClient := !request.Close && strings.HasPrefix(request.UserAgent(), "Go-http-client/")
	return !isClient
}

// answer responds to a probe, and closes its connection.
func (l *startingListener) answer(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	if _, err := conn.Read(make([]byte, maxProbeBytes)); err != nil { // unread data would cause a reset
		return
	}
	writeAlive(conn, l.ck.GetMyNodeID())
}

// writeAlive writes the response to a liveness probe.
func writeAlive(conn net.Conn, nodeID string) {
	body, err := json.Marshal(map[string]string{"status": "ok", "node_id": nodeID})
	if err != nil {
		return
	}
	response := http.Response{
		StatusCode:    http.StatusOK,
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        http.Header{"Content-Type": {"application/json"}},
		Body:          io.NopCloser(bytes.NewReader(body)),
		ContentLength: int64(len(body)),
		Close:         true,
	}
	_ = response.Write(conn) // the prober tries again
}

// Accept returns the held connections first.
func (l *startingListener) Accept() (net.Conn, error) {
	l.mu.Lock()
	if len(l.held) == 0 {
		l.mu.Unlock()
		return l.TCPListener.Accept()
	}
	defer l.mu.Unlock()
	conn := l.held[0]
	l.held = l.held[1:]
	return conn.Conn, nil
}
