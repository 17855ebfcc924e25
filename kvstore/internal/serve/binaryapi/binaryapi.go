// Package binaryapi serves the store in the binary protocol, which Go clients and other nodes speak.
// Package [binaryconn] describes the connections that carry it.
package binaryapi

import (
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

var errNotServing = api.Errorf(api.CodeUnavailable, "this node is starting or stopping: retry, or use another node")

// Server is the handler for [binaryconn.Path].
type Server struct {
	core     *core.Core
	conns    *connlimit.Limit
	fromNode func(*http.Request) bool
	budget   budget
	// unsent is the size of the answers that wait on all connections.
	unsent atomic.Int64

	// The server ends in three stages. The end of a stage also ends the ones before it.
	//
	// Clients are asked to leave when draining ends.
	draining context.Context
	drain    context.CancelFunc
	// Other nodes are asked to leave when stopping ends.
	stopping context.Context
	stop     context.CancelFunc
	// The remaining connections are closed when running ends.
	running context.Context
	kill    context.CancelFunc

	// mu keeps a connection from joining serving after Shutdown has begun to wait.
	mu      sync.Mutex
	serving sync.WaitGroup
}

// New returns a server whose connections count towards conns. fromNode recognizes other nodes.
func New(c *core.Core, conns *connlimit.Limit, fromNode func(*http.Request) bool) *Server {
	s := &Server{core: c, conns: conns, fromNode: fromNode, budget: budget{limit: c.Buffers.Limit()}}
	s.running, s.kill = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.running)
	s.draining, s.drain = context.WithCancel(s.stopping)
	return s
}

// Offer tells the clients that ask for it that this node accepts binary connections.
func Offer(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(binaryconn.HeaderOffer) != "" {
			w.Header().Set(binaryconn.HeaderOffer, binaryconn.Protocol)
		}
		next.ServeHTTP(w, r)
	})
}

// ServeHTTP turns the request into a binary connection, and serves that until it ends.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || r.Header.Get("Upgrade") != binaryconn.Protocol {
		rest.Fail(w, api.Errorf(api.CodeBadRequest, "header Upgrade: this route is for the Go client, which sends GET with %s", binaryconn.Protocol))
		return
	}
	ofNode := rest.NoForward(r) && s.fromNode(r)
	welcome := s.draining
	if ofNode {
		welcome = s.stopping
	}
	m := s.core.Cluster.Map()
	if m == nil {
		rest.Fail(w, errNotServing)
		return
	}
	entered := s.enter(welcome)
	if !entered {
		rest.Fail(w, errNotServing)
		return
	}
	defer s.serving.Done()

	conn, err := binaryconn.Accept(w, binaryconn.Identity{Cluster: m.ClusterUUID, Node: s.core.ID})
	if err != nil {
		return // the connection is broken
	}
	c := &client{
		server:      s,
		request:     r,
		ofNode:      ofNode,
		beforeLarge: beforeLarge(r, ofNode),
		session:     access.From(r.Context()),
		served:      binaryconn.NewServed(conn, &s.unsent),
		counted:     s.conns.Add(conn),
	}
	defer c.counted.Remove()
	if ofNode {
		c.served.AcceptLarge()
	}
	c.counted.SetBusy()

	cancelGoodbye := context.AfterFunc(welcome, c.served.Goodbye)
	defer cancelGoodbye()
	cancelClose := context.AfterFunc(s.running, func() { conn.Close() })
	defer cancelClose()

	err = c.served.Serve(c)
	if !errors.Is(err, net.ErrClosed) {
		s.core.Log.Debug("a binary connection has ended", "from", r.RemoteAddr, "err", err)
	}
}

// beforeLarge returns the [route.Caller.BeforeLarge] for a new connection. Only another node may send large
// requests on it, because a node sends few at a time. The Go client repeats such a request over HTTP.
func beforeLarge(handshake *http.Request, ofNode bool) func() error {
	switch {
	case ofNode:
		return nil
	case handshake.Header.Get(api.HeaderLarge) == "":
		return func() error { return rest.ErrOutdatedClient }
	default:
		return route.StaySmall
	}
}

// enter counts a new connection, and reports true. It reports false if welcome has ended: the
// server then accepts no more connections from this kind of client.
func (s *Server) enter(welcome context.Context) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if welcome.Err() != nil {
		return false
	}
	s.serving.Add(1)
	return true
}

// Drain asks the clients to use other nodes. Their requests are still answered.
func (s *Server) Drain() { s.drain() }

// Shutdown asks the other nodes to leave too, and waits until all connections have ended. It closes
// them when the context ends.
func (s *Server) Shutdown(ctx context.Context) {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	defer s.kill()
	cancelKill := context.AfterFunc(ctx, s.kill)
	defer cancelKill()
	s.serving.Wait()
}

// client is the other end of one binary connection. It implements [binaryconn.Handler].
type client struct {
	server  *Server
	request *http.Request
	// ofNode is set if another node forwards requests on the connection.
	ofNode      bool
	beforeLarge func() error
	session     *access.Session
	served      *binaryconn.Served
	counted     *connlimit.Conn
}

// Ping returns the routes if the map is newer than version. It asks a client to leave that has lost
// its rights.
func (c *client) Ping(version uint64, idle bool) *binaryconn.Routes {
	if !idle || c.ofNode {
		c.counted.SetBusy()
	} else {
		c.counted.SetIdle(time.Now())
	}
	if c.session.Check(api.RoleReadOnly) != nil || identity.Outdated(c.request) {
		c.served.Goodbye()
		return nil
	}
	m := c.server.core.Cluster.Map()
	if m.Version <= version {
		return nil
	}
	return routesOf(m)
}

// routesOf returns what a client needs to send each request to a node that can answer it.
func routesOf(m *clusterkit.Map) *binaryconn.Routes {
	routes := &binaryconn.Routes{Version: m.Version, Cluster: m.ClusterUUID, Hash: m.Config.Hash}
	for _, n := range m.Nodes {
		routes.Nodes = append(routes.Nodes, binaryconn.Node{ID: n.ID, Addr: n.IP, Alive: n.Alive, Zone: n.Zone})
	}
	for _, p := range m.Partitions {
		primary := slices.IndexFunc(m.Nodes, func(n clusterkit.Node) bool { return n.ID == p.Primary })
		routes.Primaries = append(routes.Primaries, primary)
		if m.Protocol >= protocol.FollowerReads {
			routes.Followers = append(routes.Followers, followersOf(m, &p))
		}
	}
	return routes
}

// followersOf returns the indexes of the nodes that have an in-sync copy of a partition, are not its
// primary, and are not about to stop.
func followersOf(m *clusterkit.Map, p *clusterkit.Partition) []int {
	followers := []int{}
	for _, member := range p.InSync {
		if member.Node != p.Primary && m.Present(member) && !m.Node(member.Node).Stopping {
			followers = append(followers, slices.IndexFunc(m.Nodes, func(n clusterkit.Node) bool { return n.ID == member.Node }))
		}
	}
	return followers
}

// EndPipeline tells the router that no more pipelined requests follow for now.
func (c *client) EndPipeline(t *task.Task) {
	c.server.core.Router.EndPipeline(&route.Caller{Task: t})
}
