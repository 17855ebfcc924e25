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
// It answers GET /livez itself. All other connections wait, and Accept returns them untouched.
type startingListener struct {
	*net.TCPListener
	nodeID string
	work   sync.WaitGroup

	mu   sync.Mutex
	held []*net.TCPConn
}

// answerProbesDuring calls open, and answers liveness probes if that takes longer than a delay. It
// returns the listener to serve afterwards.
func answerProbesDuring(listener net.Listener, nodeID string, delay time.Duration, open func()) net.Listener {
	tcp, isTCP := listener.(*net.TCPListener)
	if !isTCP {
		open()
		return listener
	}
	l := &startingListener{TCPListener: tcp, nodeID: nodeID}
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
	l.setReadDeadlines(time.Now())
	l.work.Wait()
	l.setReadDeadlines(time.Time{})
	return l
}

func (l *startingListener) holdConnections() {
	for {
		conn, err := l.AcceptTCP()
		if err != nil {
			return
		}
		l.hold(conn)
		l.work.Go(func() {
			if isProbe(conn) {
				l.release(conn)
				l.answer(conn)
			}
		})
	}
}

func (l *startingListener) hold(conn *net.TCPConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.held) == maxHeld {
		_ = l.held[0].Close()
		l.held = l.held[1:]
	}
	l.held = append(l.held, conn)
}

func (l *startingListener) release(conn *net.TCPConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = slices.DeleteFunc(l.held, func(other *net.TCPConn) bool { return other == conn })
}

func (l *startingListener) setReadDeadlines(deadline time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, conn := range l.held {
		_ = conn.SetReadDeadline(deadline)
	}
}

// isProbe waits for the first bytes of a connection, and looks at them without consuming them.
func isProbe(conn *net.TCPConn) bool {
	socket, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	first := make([]byte, maxProbeBytes)
	length := 0
	_ = socket.Read(func(fd uintptr) (done bool) { // after an error, there is no request
		length, _, err = syscall.Recvfrom(int(fd), first, syscall.MSG_PEEK)
		return !errors.Is(err, syscall.EAGAIN)
	})
	request, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(first[:max(length, 0)])))
	if err != nil || request.Method != http.MethodGet || request.URL.Path != "/livez" {
		return false
	}
	// The Go client sends this request too, before it trusts the connection with a write. Without a
	// response, it turns to another node.
	isClient := !request.Close && strings.HasPrefix(request.UserAgent(), "Go-http-client/")
	return !isClient
}

// answer responds to a probe, and closes its connection.
func (l *startingListener) answer(conn *net.TCPConn) {
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(healthTimeout))
	if _, err := conn.Read(make([]byte, maxProbeBytes)); err != nil { // unread data would cause a reset
		return
	}
	body, err := json.Marshal(map[string]string{"status": "ok", "node_id": l.nodeID})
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
	return conn, nil
}
