// Package resp serves the key-value store to Redis clients, in versions 2 and 3 of their
// protocol. There are 16384 slots for keys, and the primary of a partition serves its slots.
// A client that has asked for the slots gets MOVED from other nodes. For all others, the
// nodes forward the commands.
//
// The store has stronger guarantees than Redis, which leads to these differences:
//
//   - Reads are linearizable and come from primaries only. READONLY has no effect.
//   - A transaction is executed as a whole or not at all. An error of one command
//     is the error of EXEC.
//   - If it is unknown whether a write was executed, the answer is the error
//     UNKNOWN. Clients retry CLUSTERDOWN and MOVED automatically, so these errors
//     are only sent if nothing was executed.
package resp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/keyspace"
)

// Service is the key in [clusterkit.Node.Services] for the address of a node's
// Redis server.
const Service = "resp"

// Pipeline executes the commands of one client. It is implemented by
// [node.Pipeline], which describes the methods.
type Pipeline interface {
	Get(key []byte, mayWait bool) (value []byte, found, ok bool)
	Begin(b api.Batch, mayWait bool) bool
	Len() int
	Bytes() int
	Ready() (ready, slow bool)
	Wait() ([]api.Result, error)
	End()
	Execute(ctx context.Context, b api.Batch, forward bool) ([]api.Result, error)
	ExecuteEach(ctx context.Context, b api.Batch) ([]api.Result, error)
}

// PipelineGroup creates the pipelines for the clients of one goroutine. It is
// implemented by [node.PipelineGroup], which describes the methods.
type PipelineGroup interface {
	NewPipeline(timeout time.Duration, notify func()) Pipeline
	Flush()
}

// Session has the rights of a client. The errors are of package api.
type Session interface {
	Check(role api.Role) error
	CheckKey(role api.Role, key []byte) error
	User() api.User
}

// Options configure a [Server].
type Options struct {
	// Node is the ID of this node.
	Node string
	// Map returns the latest cluster map, or nil if there is none yet. Its hash
	// must be [clusterkit.HashCRC16Slots].
	Map func() *clusterkit.Map
	// NewPipelineGroup returns a new group for a goroutine that serves clients.
	NewPipelineGroup func() PipelineGroup
	// Keyspace lists and counts keys.
	Keyspace *keyspace.Keyspace
	// Now returns the time of day of the cluster, or the zero time until it is known.
	// Default [time.Now].
	Now func() time.Time
	// AllowFlush allows FLUSHALL and FLUSHDB.
	AllowFlush bool
	// Authenticate returns the session for the token of a user. name may be empty. If it is
	// nil, clients have all rights.
	Authenticate func(name, token string) (Session, error)
	// Timeout limits the time for a command. It should be less than the timeout of
	// the clients, because they repeat commands that are not answered. go-redis
	// does so after three seconds. Default 2.5 s.
	Timeout time.Duration
	// MaxClients is the maximum number of open connections. If it is reached, a new
	// connection replaces the longest idle one. It is refused if none is idle.
	// Default [connlimit.PerPort].
	MaxClients int
	// MaxMemory is the maximum memory for the commands and answers of all clients,
	// in bytes. Above it, the server closes clients that do not read their answers
	// or do not complete a large command. Default 256 MiB.
	MaxMemory int64
	// IdleTimeout is how long a client may stay connected without sending anything.
	// Default 15 minutes.
	IdleTimeout time.Duration
	// WriteTimeout is how long a client may go without reading its answers. Default
	// 30 s.
	WriteTimeout time.Duration
	// Recovered is called with the value of a panic, by the deferred function that has
	// recovered it. It returns the error for the client. It is required.
	Recovered func(value any) error
	// Logger receives the messages of the server. Default slog.Default.
	Logger *slog.Logger
}

// Server serves Redis clients.
type Server struct {
	opts     Options
	commands map[string]*command
	// description is the answer to COMMAND.
	description []byte
	conns       *connlimit.Limit
	// memory is the memory that clients use, in bytes.
	memory atomic.Int64

	// ctx is cancelled when Shutdown closes the remaining connections.
	ctx    context.Context
	cancel context.CancelFunc

	mu       sync.Mutex
	listener net.Listener
	clients  map[*client]struct{}
	loops    []*loop
	nextID   int64
	closing  bool
	wg       sync.WaitGroup
}

// New returns a server. Call [Server.Serve] to start it.
func New(o Options) *Server {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Timeout == 0 {
		o.Timeout = 2500 * time.Millisecond
	}
	if o.MaxClients == 0 {
		o.MaxClients = connlimit.PerPort()
	}
	if o.MaxMemory == 0 {
		o.MaxMemory = 256 << 20
	}
	if o.IdleTimeout == 0 {
		o.IdleTimeout = 15 * time.Minute
	}
	if o.WriteTimeout == 0 {
		o.WriteTimeout = 30 * time.Second
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	s := &Server{opts: o, commands: commandTable(), conns: connlimit.New(o.MaxClients), clients: map[*client]struct{}{}}
	s.description = describeAll(s.commands)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// loginTimeout is how long a client may wait before it authenticates.
const loginTimeout = 10 * time.Second

// acceptAgain is how long Serve waits after a temporary error of Accept, such as a
// lack of file descriptors.
const acceptAgain = 100 * time.Millisecond

// Serve accepts clients until the listener fails or [Server.Shutdown] is called. It
// returns nil after Shutdown. It closes the listener. It must be called at most
// once.
func (s *Server) Serve(l net.Listener) error {
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return l.Close()
	}
	if err := s.startLoops(); err != nil {
		s.mu.Unlock()
		return errors.Join(err, l.Close())
	}
	s.listener = l
	s.wg.Add(1)
	s.mu.Unlock()
	defer s.wg.Done()
	defer l.Close()
	for {
		conn, err := l.Accept()
		if err == nil {
			s.admit(conn)
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.closing {
				return nil
			}
			return err
		}
		s.opts.Logger.Warn("cannot accept a RESP client", "err", err)
		select {
		case <-time.After(acceptAgain):
		case <-s.ctx.Done():
			return nil
		}
	}
}

// startLoops starts one loop for every two processors. The other processors execute
// what the clients ask for.
func (s *Server) startLoops() error {
	for range max(1, runtime.GOMAXPROCS(0)/2) {
		l, err := newLoop(s)
		if err != nil {
			return fmt.Errorf("start the event loop for RESP clients: %w", err)
		}
		s.loops = append(s.loops, l)
		s.wg.Go(l.run)
	}
	return nil
}

// admit starts to serve a new connection, or refuses it if there are too many.
func (s *Server) admit(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		conn.Close()
		return
	}
	if !s.conns.MakeRoom() {
		s.wg.Go(func() { // with TLS, this waits for the client
			_ = conn.SetDeadline(time.Now().Add(time.Second))
			_, _ = conn.Write([]byte("-ERR max number of clients reached\r\n"))
			conn.Close()
		})
		return
	}
	s.nextID++
	l := s.loops[s.nextID%int64(len(s.loops))]
	if c := l.take(conn, s.nextID); c != nil {
		s.clients[c] = struct{}{}
		return
	}
	timed := &timedConn{Conn: conn, idleTimeout: s.opts.IdleTimeout, writeTimeout: s.opts.WriteTimeout}
	c := newClient(s, timed, s.nextID)
	timed.share.client = c
	if s.opts.Authenticate != nil {
		timed.idleTimeout, c.in.limit = min(loginTimeout, s.opts.IdleTimeout), readBuffer
		c.loggedIn = func() {
			timed.idleTimeout, c.in.limit = s.opts.IdleTimeout, maxCommand
			timed.readDeadline = time.Time{} // the next read replaces the deadline for the login
		}
	}
	c.translated = throughGateway(conn)
	c.pipeline = s.opts.NewPipelineGroup().NewPipeline(s.opts.Timeout, func() {})
	c.counted = s.conns.Add(conn)
	s.clients[c] = struct{}{}
	s.wg.Go(func() {
		defer s.forget(c)
		defer timed.share.release()
		defer conn.Close()
		defer c.counted.Remove()
		c.serveBlocking()
	})
}

func (s *Server) forget(c *client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.clients, c)
}

// Shutdown stops accepting connections and commands, and waits until all commands
// in progress are answered. If ctx ends first, it closes the remaining connections
// and returns the error of ctx.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	s.closing = true
	if s.listener != nil {
		s.listener.Close()
	}
	for c := range s.clients {
		if conn, ok := c.conn.(*timedConn); ok {
			conn.stop()
		}
	}
	for _, l := range s.loops {
		l.stop()
	}
	s.mu.Unlock()
	defer s.cancel()
	done := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	s.cancel()
	s.mu.Lock()
	for c := range s.clients {
		if conn, ok := c.conn.(*timedConn); ok {
			conn.Close()
		}
	}
	for _, l := range s.loops {
		l.kill()
	}
	s.mu.Unlock()
	<-done
	return ctx.Err()
}
