package replication

import (
	"bufio"
	"errors"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"sync"
)

// Receiver accepts replication connections from other nodes and delivers their
// messages. It is an [http.Handler] for [Path].
type Receiver struct {
	cluster func() string
	self    Peer
	deliver func(frame iter.Seq2[Envelope, error]) error
	refused func(Reason)
	log     *slog.Logger

	mu     sync.Mutex
	closed bool
	conns  map[Peer]net.Conn
	wg     sync.WaitGroup
}

// NewReceiver returns a receiver for the node self. cluster returns the UUID of the
// cluster, or "" while it is unknown.
//
// The receiver calls deliver for each frame. The calls for one peer come from one
// goroutine, in order. deliver must not block for long, and must return the error
// of an invalid message. If it returns an error, see [Reject], the receiver closes
// the connection. The receiver calls refused for each refused frame or connection.
func NewReceiver(cluster func() string, self Peer, deliver func(frame iter.Seq2[Envelope, error]) error, refused func(Reason), log *slog.Logger) *Receiver {
	return &Receiver{cluster: cluster, self: self, deliver: deliver, refused: refused, log: log, conns: map[Peer]net.Conn{}}
}

// ServeHTTP receives messages on the connection of the request until it breaks or
// the receiver is closed. A second connection from the same peer replaces the first
// one, which must be dead.
func (r *Receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	cluster := r.cluster()
	if cluster == "" {
		http.Error(w, "this node has not joined a cluster yet", http.StatusServiceUnavailable)
		return
	}
	conn, buf, from, err := accept(w, req, cluster, r.self)
	if err != nil {
		r.refused(Handshake)
		r.log.Warn("replication connection refused", "remote", req.RemoteAddr, "peer", from.Node, "err", err)
		return
	}
	if !r.admit(from, conn) {
		conn.Close()
		return
	}
	defer r.wg.Done()
	// Answer only after admit: the peer then learns of its connections in the order
	// in which they replace each other.
	if err = welcome(conn); err == nil {
		err = r.receive(conn, buf, from)
	}
	r.disconnect(from, conn)
	if bad := (*FrameError)(nil); errors.As(err, &bad) {
		r.refused(bad.Reason)
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
		r.log.Warn("replication connection lost", "peer", from.Node, "err", err)
	}
}

func (r *Receiver) admit(from Peer, conn net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	if old := r.conns[from]; old != nil {
		old.Close()
	}
	r.conns[from] = conn
	r.wg.Add(1)
	return true
}

func (r *Receiver) disconnect(from Peer, conn net.Conn) {
	conn.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.conns[from] == conn {
		delete(r.conns, from)
	}
}

// receive reads frames until it fails, which always happens in the end. There is no
// read timeout, because a peer that leads no partition has nothing to send. TCP
// keep-alive detects a dead peer.
func (r *Receiver) receive(conn net.Conn, buf *bufio.Reader, from Peer) error {
	in := bufio.NewReaderSize(io.MultiReader(io.LimitReader(buf, int64(buf.Buffered())), conn), 64<<10)
	var parts joiner
	longest := 0
	for {
		body, err := readFrame(in, longest)
		if err != nil {
			return err
		}
		longest = max(longest, len(body))
		if err := r.deliver(messages(body, from, r.self, &parts)); err != nil {
			return err
		}
	}
}

// Close closes all connections and waits for their goroutines.
func (r *Receiver) Close() {
	r.mu.Lock()
	r.closed = true
	for _, c := range r.conns {
		c.Close()
	}
	r.mu.Unlock()
	r.wg.Wait()
}
