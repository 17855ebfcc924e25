package resp

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/blocking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/tracking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Store executes commands.
type Store = route.Executor

// Parts executes a command such as MGET in parts, each of which has keys of one partition. It calls hold
// with the size of each part of the reply, and stops if that returns an error.
type Parts interface {
	Spread(caller *route.Caller, args message.Args, hold func(bytes int) error) (message.Reply, error)
}

// Session has the rights of a client.
type Session interface {
	command.Permissions
	tracking.Permissions
	// Prefixes returns the prefixes of the keys that the client may use, or nil for all keys.
	Prefixes() []string
	// User returns the user with its current rights, or the zero value if it was deleted.
	User() api.User
}

// Port is a port for clients.
type Port struct {
	net.Listener
	// Secure, if set, adds TLS to a connection.
	Secure func(net.Conn) net.Conn
	// Cluster is set if all clients of the port know the slots. Only these clients can list the keys
	// of one node. On other ports, a client that has asked for the slots can still get MOVED.
	Cluster bool
}

// Options configure a [Server].
type Options struct {
	// Node is the ID of this node.
	Node string
	// Map returns the latest cluster map, or nil if there is none yet. Its hash
	// must be [clusterkit.HashCRC16Slots].
	Map func() *clusterkit.Map
	// Primary returns the node to which cluster clients should turn for a partition, or nil. Default:
	// the primary in the map.
	Primary PrimaryFunc
	// Starting, if set, reports that the map may still be an old one from the replay of the Raft log.
	Starting func() bool
	Store    Store
	Parts    Parts
	Keyspace Keyspace
	Replicas Replicas
	// Clients observes the connections and their commands, and has the entries of SLOWLOG. The default
	// considers no command slow.
	Clients *clients.Monitor
	// AdmitWrites, if set, is [route.Router.AdmitWrites].
	AdmitWrites func(context.Context, *task.Task, ...message.Request) *admission.Slot
	// Writes reports the writes of the cluster to clients that cache.
	Writes tracking.Source
	// Broker passes published messages on. Without it, the server lacks the commands for them.
	Broker *pubsub.Broker
	// Blocking lets commands such as BLPOP wait. Without it, they answer at once.
	Blocking *blocking.Service
	// Capacity has the figures for INFO. It may be nil.
	Capacity Capacity
	// Now returns the time of day of the cluster, or the zero time until it is known.
	// Default [time.Now].
	Now func() time.Time
	// Advertised is set if the operator has chosen the published addresses for clients. Otherwise,
	// clients that cannot use them get other hosts.
	Advertised bool
	// GatewayHost is the host for clients that come from the default gateway and send no name with
	// TLS. It may be empty.
	GatewayHost string
	// AllowFlush allows FLUSHALL and FLUSHDB.
	AllowFlush bool
	// Authenticate returns the session for the token of a user. name may be empty. If it is
	// nil, there are no users, and the server is anonymous.
	Authenticate func(name, token string) (Session, error)
	// Anonymous gives all permissions to the clients that send no token.
	Anonymous bool
	// HasUsers reports whether the cluster has any user. If it is nil, it may have some.
	HasUsers func() bool
	// Timeout limits the time for a command. It should be less than the timeout of
	// the clients, because they repeat commands that are not answered. go-redis
	// does so after three seconds. Default 2.5 s.
	Timeout time.Duration
	// MaxClients is the maximum number of open connections. If it is reached, a new
	// connection replaces the longest idle one. It is refused if none is idle.
	// Default [connlimit.PerPort].
	MaxClients int
	// MaxMemory is the maximum memory for the commands and answers of all clients,
	// in bytes, except the large ones. Above it, the server closes clients that do not read
	// their answers or do not complete a command. Default 256 MiB.
	MaxMemory int64
	// BacklogMemory limits the pipelines that wait for their client to read. They grow only while all
	// clients together use less than seven eighths of it. Default MaxMemory.
	BacklogMemory int64
	// Admission is the node's admission controller. The default has the usual limits, and no quotas.
	Admission *admission.Controller
	// IdleTimeout is how long a client may stay connected without sending anything, unless
	// it has subscribed. Default 15 minutes.
	IdleTimeout time.Duration
	// WriteTimeout is how long a client may go without reading its answers or
	// continuing its pipeline. Default 30 s.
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
	commands map[string]*row
	scripts  *script.Store
	conns    *connlimit.Limit
	tracker  *tracking.Tracker
	// buffers counts the memory that clients use outside the pool.
	buffers *admission.Buffers
	// refusalLog limits the lines about commands that Redis would have executed.
	refusalLog rate.Sometimes
	// started is the time from which the clients count, because an interval is cheaper than the time of day.
	started time.Time

	// ctx is cancelled when Shutdown closes the remaining connections.
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex
	ports   []Port
	clients map[*client]struct{}
	loops   task.Loops
	// loopsOnce starts the loops for the first socket. A server on a network in memory needs
	// none, and their wait in the kernel would stop virtual time.
	loopsOnce sync.Once
	nextID    int64
	closing   bool
	wg        sync.WaitGroup
}

// New returns a server. Call [Server.Serve] to start it.
func New(o Options) *Server {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Primary == nil {
		o.Primary = primaryInMap
	}
	if o.Timeout == 0 {
		o.Timeout = 2500 * time.Millisecond
	}
	if o.MaxClients == 0 {
		o.MaxClients = connlimit.PerPort()
	}
	if o.Authenticate == nil {
		o.Anonymous = true
	}
	if o.MaxMemory == 0 {
		o.MaxMemory = memory.MaxBuffers
	}
	if o.BacklogMemory == 0 {
		o.BacklogMemory = o.MaxMemory
	}
	if o.Admission == nil {
		o.Admission = admission.New(admission.Config{})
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
	if o.Clients == nil {
		o.Clients = clients.New(clients.Options{Node: o.Node, Logger: slog.New(slog.DiscardHandler)})
	}
	s := &Server{opts: o, commands: commandTable(o.Broker != nil), conns: connlimit.New(o.MaxClients), clients: map[*client]struct{}{}}
	s.buffers = o.Admission.NewBuffers(o.MaxMemory)
	s.started = time.Now()
	s.refusalLog.Interval = time.Minute
	s.tracker = tracking.New(o.Writes, o.Map)
	s.scripts = script.NewStore(o.Store)
	s.scripts.Broker = o.Broker
	s.scripts.Limits = o.Admission.Limits
	s.scripts.Keyspace = o.Keyspace
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// loginTimeout is how long a client may wait before it authenticates.
const loginTimeout = 10 * time.Second

// acceptAgain is how long Serve waits after a temporary error of Accept, such as a
// lack of file descriptors.
const acceptAgain = 100 * time.Millisecond

// Serve accepts clients until the listener fails or [Server.Shutdown] is called. It
// returns nil after Shutdown. It closes the listener.
func (s *Server) Serve(l Port) error {
	s.mu.Lock()
	if s.closing {
		s.mu.Unlock()
		return l.Close()
	}
	s.ports = append(s.ports, l)
	s.wg.Add(1)
	s.mu.Unlock()
	defer s.wg.Done()
	defer l.Close()
	for {
		conn, err := l.Accept()
		if err == nil {
			s.admit(conn, l)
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

// admit starts to serve a new connection, or refuses it if there are too many.
func (s *Server) admit(conn net.Conn, port Port) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closing {
		conn.Close()
		return
	}
	s.nextID++
	c := s.newClient(s.nextID)
	c.arrival = s.arrivalOf(conn)
	c.arrival.ClusterPort = port.Cluster
	if port.Cluster {
		markClusterClient(c)
	}
	c.activity.noteOpen(conn)
	if task.LoopsSupport(conn) {
		s.loopsOnce.Do(s.startLoops)
	}
	raw, start := s.loops.Take(conn)
	c.attach(raw, port.Secure)
	if s.conns.MakeRoom() {
		c.conn.counted = s.conns.Add(raw)
		c.meter.Conn = s.opts.Clients.Open(raw)
		c.meter.Flush(c.sender())
		s.clients[c] = struct{}{}
	}
	start(func(t *task.Task) {
		defer c.conn.Close()
		c.caller.Task = t
		t.Trace = &c.meter.Trace
		if c.conn.counted == nil {
			_ = raw.SetDeadline(time.Now().Add(time.Second)) // with TLS, the write waits for the client
			_, _ = c.conn.Write([]byte("-ERR max number of clients reached\r\n"))
			return
		}
		defer s.forget(c)
		if port.Secure != nil { // a read of nothing completes the handshake, which computes for long
			t.Leave()
			_, _ = c.conn.Read(nil) // the next read returns the same error
			c.learnName()
			t.Return()
		}
		c.serve()
	})
}

// newClient returns a client that has no socket yet.
func (s *Server) newClient(id int64) *client {
	c := &client{server: s, id: id}
	c.out = writer{client: c}
	c.activity = activity{client: c}
	c.meter.Trace.Name(trace.Subject{}) // the connection names each command, so the router need not
	c.features = features{client: c}
	c.memory = memoryAccount{client: c}
	c.memory.reservation = s.opts.Admission.ForConnection(&c.memory, s.buffers)
	c.caller = route.Caller{
		Context:           trace.With(s.ctx, &c.meter.Trace),
		Timeout:           s.opts.Timeout,
		Patient:           true,
		BeforeLarge:       c.memory.admitLarge,
		Memory:            c.memory.reservation.Replies(),
		ReportsRejections: true,
	}
	return c
}

// attach gives a new client its socket. secure adds TLS, unless it is nil.
func (c *client) attach(raw net.Conn, secure func(net.Conn) net.Conn) {
	c.conn = newSocket(c, raw, secure)
	c.conn.chooseIdleTimeout()
	c.in = input.NewReader(c.conn, c.memory.inputLimit())
}

func (s *Server) startLoops() {
	if err := s.loops.Start(); err != nil {
		s.opts.Logger.Warn("cannot start an event loop: RESP clients get goroutines, which is slower", "err", err)
	}
}

func (s *Server) forget(c *client) {
	defer c.meter.Conn.Close() // last, because CLIENT KILL waits for it
	c.meter.Flush(c.sender())
	c.features.onClose()
	c.conn.counted.Remove()
	c.memory.reservation.Release()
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
	for _, port := range s.ports {
		_ = port.Close() // Serve may have closed it
	}
	for c := range s.clients {
		c.conn.stop()
	}
	s.mu.Unlock()
	defer s.cancel()
	defer s.tracker.Close()
	inTime := context.AfterFunc(ctx, func() {
		s.cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		for c := range s.clients {
			c.conn.raw.Close()
		}
	})
	s.wg.Wait()
	if s.loops.Wait(); !inTime() {
		return ctx.Err()
	}
	return nil
}
