package server

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// A [Binary] serves the store in the binary protocol, which Go clients and other nodes speak.
// Package [binaryconn] describes the connections that carry it.
//
// This file accepts a connection. binary_execute.go takes each request, such as a SET that another node
// forwards, to [route.Router.Do] and sends the response. binary_admit.go does admission control on the
// way, and binary_observe.go times the request. binary_pipeline.go and binary_large.go have the other
// kinds of request, and binary_ping.go tells clients the routes.

var errNotServing = api.Errorf(api.CodeUnavailable, "this node is starting or stopping: retry, or use another node")

// Binary is the handler for [binaryconn.Path].
type Binary struct {
	core     *core.Core
	conns    *connlimit.Limit
	fromNode func(*http.Request) bool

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

// NewBinary returns a server whose connections count towards conns. fromNode recognizes other nodes.
func NewBinary(c *core.Core, conns *connlimit.Limit, fromNode func(*http.Request) bool) *Binary {
	s := &Binary{core: c, conns: conns, fromNode: fromNode}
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
func (s *Binary) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || r.Header.Get("Upgrade") != binaryconn.Protocol {
		rest.Fail(w, api.Errorf(api.CodeBadRequest, "header Upgrade: this route is for the Go client, which sends GET with %s", binaryconn.Protocol))
		return
	}
	fromPeer := rest.NoForward(r) && s.fromNode(r)
	welcome := s.draining
	if fromPeer {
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
		server:   s,
		request:  r,
		fromPeer: fromPeer,
		session:  access.From(r.Context()),
		served:   binaryconn.NewServed(conn, s.core.Router.Admission()),
		counted:  s.conns.Add(conn),
	}
	defer c.counted.Remove()
	if fromPeer {
		c.served.TrustAsNode()
	} else {
		// Only another node may send large requests here, because a node sends few at a time. The Go client
		// retries such a request over HTTP.
		c.beforeLarge = route.StaySmall
		c.sender = access.SenderOf(r, api.APIBinary)
		c.observed = s.core.Clients.Open(conn)
		defer c.observed.Close()
		c.observed.Add(c.sender, clients.Usage{})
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

// enter counts a new connection, and reports true. It reports false if welcome has ended: the
// server then accepts no more connections from this kind of client.
func (s *Binary) enter(welcome context.Context) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if welcome.Err() != nil {
		return false
	}
	s.serving.Add(1)
	return true
}

// Drain asks the clients to use other nodes. Their requests are still answered.
func (s *Binary) Drain() { s.drain() }

// Shutdown asks the other nodes to leave too, and waits until all connections have ended. It closes
// them when the context ends.
func (s *Binary) Shutdown(ctx context.Context) {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	defer s.kill()
	cancelKill := context.AfterFunc(ctx, s.kill)
	defer cancelKill()
	s.serving.Wait()
}
