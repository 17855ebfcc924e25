package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// streamKind is the protocol on a connection after its greeting.
type streamKind byte

// The kinds of streams: Raft's own, and those for the requests of [Client].
const (
	StreamRaft    streamKind = 1
	StreamControl streamKind = 2
)

// The beginning of every greeting. All releases use the same greeting, so that a node can
// tell every other one why it is refused.
const (
	StreamMagic     = "CKIT"
	greetingVersion = 1
)

// greetingTimeout limits the greeting on both sides.
const greetingTimeout = 2 * time.Second

// redialBackoff is the delay between attempts to reach a peer that is down.
var redialBackoff = sleep.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}

// greeting is the first message on every connection between nodes. It prevents
// connections to a node of another cluster, or to a node that has taken over an old
// address.
type greeting struct {
	kind    streamKind
	cluster string
	target  string
}

func (g greeting) encode() []byte {
	b := append([]byte(StreamMagic), greetingVersion, byte(g.kind))
	for _, s := range []string{g.cluster, g.target} {
		b = append(append(b, byte(len(s))), s...)
	}
	return b
}

func readGreeting(r io.Reader) (greeting, error) {
	var head [len(StreamMagic) + 2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return greeting{}, fmt.Errorf("read greeting: %w", err)
	}
	if head[0] == tlsHandshakeRecord {
		return greeting{}, errTLS
	}
	if string(head[:len(StreamMagic)]) != StreamMagic {
		return greeting{}, errors.New("read greeting: the peer does not speak this protocol")
	}
	if v := head[len(StreamMagic)]; v != greetingVersion {
		return greeting{}, fmt.Errorf("read greeting: unknown version %d", v)
	}
	g := greeting{kind: streamKind(head[len(StreamMagic)+1])}
	if g.kind != StreamRaft && g.kind != StreamControl {
		return g, fmt.Errorf("read greeting: unknown stream kind %d", g.kind)
	}
	for _, field := range []*string{&g.cluster, &g.target} {
		s, err := readShortString(r)
		if err != nil {
			return g, fmt.Errorf("read greeting: %w", err)
		}
		*field = s
	}
	return g, nil
}

func readShortString(r io.Reader) (string, error) {
	var length [1]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return "", err
	}
	s := make([]byte, length[0])
	_, err := io.ReadFull(r, s)
	return string(s), err
}

// unreachableError means that no connection to a peer was possible, so nothing was
// sent.
type unreachableError struct{ err error }

func (e unreachableError) Error() string { return e.err.Error() }
func (e unreachableError) Unwrap() error { return e.err }

// dialer connects to host:port.
type dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Streams owns the port for traffic between nodes, and all its connections.
type Streams struct {
	network    dialer
	listener   net.Listener
	self       string
	advertised string
	cluster    func() string
	missed     func(peer string)
	callee     Callee

	raft, control *acceptQueue

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	// limit bounds the accepted connections. When it is reached, connections without a
	// greeting are closed for new ones. Connections of peers stay.
	limit *connlimit.Limit

	mu    sync.Mutex
	conns map[*trackedConn]struct{}
	// claimed is when another cluster last asked for a node with this ID.
	claimed time.Time
	// replaced is when this node's own cluster last asked for another data directory with its ID.
	replaced time.Time
}

// NewStreams accepts connections on the listener until [Streams.Close]. self is the Raft ID
// of this node, and advertised the host:port at which others reach it. cluster returns the
// UUID of the cluster, or "" while it is unknown. missed is called with each peer,
// "serverID@host:port", that could not be reached. callee may be nil.
func NewStreams(network dialer, listener net.Listener, limit *connlimit.Limit, self, advertised string, cluster func() string, missed func(peer string), callee Callee) *Streams {
	s := &Streams{network: network, listener: listener, limit: limit, self: self, advertised: advertised, cluster: cluster, missed: missed, callee: callee, conns: make(map[*trackedConn]struct{})}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.raft, s.control = newAcceptQueue(s), newAcceptQueue(s)
	s.wg.Go(s.accept)
	return s
}

// PeerAddr returns the name of this node in Raft.
func (s *Streams) PeerAddr() string { return PeerAddr(s.self, s.advertised) }

// Requests returns the listener for requests of other nodes, which a [Client] sends.
func (s *Streams) Requests() net.Listener { return s.control }

func (s *Streams) accept() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			select {
			case <-s.ctx.Done():
				return
			case <-time.After(redialBackoff.Min):
				continue
			}
		}
		if !s.limit.MakeRoom() {
			_ = conn.Close()
			continue
		}
		tracked, ok := s.track(conn, s.limit.Add(conn), "")
		if !ok {
			return
		}
		s.wg.Go(func() { s.greet(tracked) })
	}
}

// greet reads the greeting of a connection and passes the connection on.
func (s *Streams) greet(conn *trackedConn) {
	_ = conn.SetDeadline(time.Now().Add(greetingTimeout))
	g, err := readGreeting(conn)
	if s.callee != nil && s.callee.AwaitsCalls() && s.takeCall(conn.Conn, g, err) {
		_ = conn.Close()
		return
	}
	if err == nil {
		err = s.check(g)
	}
	queue := s.raft
	if g.kind == StreamControl {
		queue = s.control
	}
	if err == nil && queue.ctx.Err() != nil {
		err = fmt.Errorf("%s has stopped", s.self)
	}
	if err != nil {
		reason := err.Error()
		reason = reason[:min(len(reason), 255)]
		_, _ = conn.Write(append([]byte{byte(len(reason))}, reason...))
		_ = conn.Close()
		return
	}
	conn.counted.SetBusy()
	if _, err := conn.Write([]byte{0}); err != nil {
		_ = conn.Close()
		return
	}
	_ = conn.SetDeadline(time.Time{})
	select {
	case queue.conns <- conn:
	case <-queue.ctx.Done():
		_ = conn.Close()
	}
}

func (s *Streams) check(g greeting) error {
	cluster := s.cluster()
	// A control call may come from the companion of a cluster that has ended.
	if g.kind == StreamRaft && cluster != "" && s.isFromOtherCluster(g) {
		s.mu.Lock()
		s.claimed = time.Now()
		s.mu.Unlock()
	}
	switch {
	case g.target != s.self:
		if cluster != "" && g.cluster == cluster && NodeIDOf(g.target) == NodeIDOf(s.self) {
			s.mu.Lock()
			s.replaced = time.Now()
			s.mu.Unlock()
		}
		return fmt.Errorf("this is %s, not %s", s.self, g.target)
	case cluster == "":
		return fmt.Errorf("%s has not joined a cluster yet", s.self)
	case g.cluster+ConvertedSuffix == cluster:
		return errors.New("the cluster was converted from release 0.0.1: start the program that its other nodes run")
	case g.cluster != cluster:
		return fmt.Errorf("%s belongs to cluster %s, not %s", s.self, cluster, g.cluster)
	default:
		return nil
	}
}

// ClaimedByAnotherCluster reports whether another cluster has asked for a node with this ID
// on this port within the last half minute.
func (s *Streams) ClaimedByAnotherCluster() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.claimed) < 30*time.Second
}

// SoughtWithAnotherDirectory reports whether a node of this cluster has recently expected this
// node's ID on this port, but with another data directory.
func (s *Streams) SoughtWithAnotherDirectory() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.replaced) < 30*time.Second
}

// Dial connects to a peer, "serverID@host:port". The error is an unreachableError.
func (s *Streams) Dial(ctx context.Context, peer string, kind streamKind) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, greetingTimeout)
	defer cancel()
	conn, err := s.dialTracked(ctx, peer, kind)
	if err != nil {
		s.missed(peer)
		return nil, unreachableError{fmt.Errorf("connect to %s: %w", peer, err)}
	}
	return conn, nil
}

func (s *Streams) dialTracked(ctx context.Context, peer string, kind streamKind) (net.Conn, error) {
	target, addr := SplitPeerAddr(peer)
	raw, err := s.network.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	conn, ok := s.track(raw, nil, peer)
	if !ok {
		return nil, net.ErrClosed
	}
	if err := introduce(ctx, conn, greeting{kind: kind, cluster: s.cluster(), target: target}); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// introduce sends the greeting and waits until the peer has accepted it.
func introduce(ctx context.Context, conn net.Conn, g greeting) error {
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	if _, err := conn.Write(g.encode()); err != nil {
		return err
	}
	refusal, err := readShortString(conn)
	if err != nil {
		return err
	}
	if refusal != "" {
		return g.refused(refusal)
	}
	return conn.SetDeadline(time.Time{})
}

// track registers the connection. If the streams are already closed, it closes the
// connection and returns false. counted is nil for connections that this node has
// dialed, and peer is "" for the others.
func (s *Streams) track(conn net.Conn, counted *connlimit.Conn, peer string) (*trackedConn, bool) {
	t := &trackedConn{Conn: conn, streams: s, counted: counted, peer: peer}
	s.mu.Lock()
	open := s.conns != nil
	if open {
		s.conns[t] = struct{}{}
	}
	s.mu.Unlock()
	if !open {
		_ = conn.Close()
	}
	return t, open
}

// Close closes the listener and every connection, and waits for pending greetings.
func (s *Streams) Close() {
	s.cancel()
	_ = s.listener.Close()
	s.mu.Lock()
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	for c := range conns {
		_ = c.Conn.Close()
	}
	s.wg.Wait()
}

// lastHeard returns when a peer last sent data on an open connection that this node has dialed.
func (s *Streams) lastHeard(peer string) (last time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if read := c.lastRead.Load(); c.peer == peer && read != nil && read.After(last) {
			last = *read
		}
	}
	return last
}

type trackedConn struct {
	net.Conn
	streams  *Streams
	counted  *connlimit.Conn
	peer     string
	lastRead atomic.Pointer[time.Time]
}

func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.lastRead.Store(new(time.Now()))
	}
	return n, err
}

func (c *trackedConn) Close() error {
	c.streams.mu.Lock()
	delete(c.streams.conns, c)
	c.streams.mu.Unlock()
	if c.counted != nil {
		c.counted.Remove()
	}
	return c.Conn.Close()
}

// acceptQueue is the listener of one kind of stream.
type acceptQueue struct {
	streams *Streams
	conns   chan net.Conn
	// ctx ends when the queue or the streams are closed.
	ctx    context.Context
	cancel context.CancelFunc
}

func newAcceptQueue(s *Streams) *acceptQueue {
	q := &acceptQueue{streams: s, conns: make(chan net.Conn)}
	q.ctx, q.cancel = context.WithCancel(s.ctx)
	return q
}

func (q *acceptQueue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close refuses further connections of this kind. Existing ones are closed by the
// streams.
func (q *acceptQueue) Close() error {
	q.cancel()
	return nil
}

// Addr returns the advertised address, which is the name of this node in Raft.
func (q *acceptQueue) Addr() net.Addr {
	return streamAddr(q.streams.PeerAddr())
}

type streamAddr string

func (streamAddr) Network() string  { return "tcp" }
func (a streamAddr) String() string { return string(a) }
