package storetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/mux"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/base/machine"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/internal/engine/replication"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/httpapi"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/streamapi"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Node is one node with its HTTP server on a loopback address. It is killed when the test ends.
type Node struct {
	T       testing.TB
	ID, Dir string
	Cluster *Handle
	Disk    *Disk

	// A test may change the following options before each Start.

	// NewFeature, if set, creates the node's Feature.
	NewFeature func(*core.Core) (feature.Feature, error)
	// Released makes the node lack the routes that release 1001d72 lacks.
	Released bool
	// StoreAfter is how long a write may stay in memory.
	StoreAfter time.Duration
	// LazyExpiry keeps expired values until a request meets them.
	LazyExpiry bool
	// WrapSnapshots, if set, wraps the handler that serves the node's snapshots.
	WrapSnapshots func(http.Handler) http.Handler
	// WrapCopies, if set, wraps the handler for requests about the node's
	// copies.
	WrapCopies func(http.Handler) http.Handler

	// Each Start replaces the following fields. Core is nil while the node is down.

	Addr       string
	Core       *core.Core
	Router     *route.Router
	Feature    feature.Feature
	Keyspace   *keyspace.Keyspace
	Scanner    *scan.Scanner
	Watcher    *watch.Watcher
	Status     *status.Service
	Migrations *migrations.Service

	// registry contains the metrics of the node.
	registry *prometheus.Registry
	streams  *streamapi.Server
	server   *http.Server
	serving  sync.WaitGroup
	requests sync.WaitGroup

	mu   sync.Mutex
	deaf bool
	// closed is the server that was killed last. It can still start a handler, which must not
	// add to requests while kill waits.
	closed   *http.Server
	hijacked []net.Conn // connections on which other nodes replicate to this one
}

// NewNode returns a node that has not been started, with an empty disk.
func NewNode(t testing.TB, c *Control, id string) *Node {
	t.Helper()
	p := &Node{T: t, ID: id, Dir: t.TempDir(), Cluster: &Handle{Control: c, id: id}, Disk: &Disk{FS: durable.OS}, StoreAfter: 100 * time.Millisecond}
	t.Cleanup(p.Kill)
	return p
}

// Start starts the node with the data on its disk, at a new address.
func (p *Node) Start() {
	p.T.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		p.T.Fatal(err)
	}
	session := p.Cluster.Session.Add(1)
	p.registry = prometheus.NewRegistry()
	p.Core, err = core.Open(p.Cluster, replica.Options{
		Engine: engine.Options{
			Dir: p.Dir, Dial: new(net.Dialer).DialContext, Logger: quiet(), Registerer: p.registry, Machine: machine.New(p.Disk, nil),
			Migration: migrations.Limits(migration.Defaults(), quiet()),
		},
		StoreAfter: p.StoreAfter, LazyExpiry: p.LazyExpiry,
	})
	if err != nil {
		l.Close()
		p.T.Fatalf("%s does not open: %v", p.ID, err)
	}
	p.Router = p.Core.Router
	if err := p.openFeatures(); err != nil {
		l.Close()
		err = errors.Join(err, p.Core.Close())
		p.Core = nil
		p.T.Fatalf("the features of %s do not open: %v", p.ID, err)
	}
	p.streams = streamapi.New(p.Core, connlimit.New(100), func(*http.Request) bool { return true })
	p.Addr = l.Addr().String()
	p.server = &http.Server{Handler: p.routes(), ReadHeaderTimeout: Timeout, ErrorLog: slog.NewLogLogger(quiet().Handler(), slog.LevelInfo)}
	p.server.ConnContext = connlimit.New(1).ConnContext
	server := p.server
	p.serving.Go(func() { _ = server.Serve(l) })
	p.Cluster.Update(func(m *clusterkit.Map) {
		m.Nodes = slices.Clone(m.Nodes)
		if m.Node(p.ID).Protocol = protocol.Latest; p.Released {
			m.Node(p.ID).Protocol = protocol.OldestPeer
		}
	})
	p.Cluster.OpenSession(p.ID, p.Addr, session)
	p.Cluster.hooks.run(p.Cluster, p.Core.Engine.Migrate)
}

// openFeatures creates the features of the node. closeFeatures closes them.
func (p *Node) openFeatures() error {
	var failures [4]error
	p.Scanner, failures[0] = scan.New(p.Core)
	p.Status, failures[1] = status.New(p.Core)
	p.Migrations, failures[2] = migrations.New(p.Core)
	p.Keyspace = keyspace.New(p.Core, p.Scanner)
	p.Watcher = watch.New(p.Core)
	if p.NewFeature != nil {
		p.Feature, failures[3] = p.NewFeature(p.Core)
	}
	return errors.Join(failures[:]...)
}

func (p *Node) closeFeatures() {
	if p.Feature != nil {
		p.Feature.Close()
	}
	p.Watcher.Close()
	p.Keyspace.Close()
	p.Status.Close()
	p.Scanner.Close()
}

// replicate serves a connection on which another node replicates to this one.
func (p *Node) replicate(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		if p.hijacked = append(p.hijacked, connlimit.ConnOf(r)); p.deaf {
			connlimit.ConnOf(r).Close()
		}
		p.mu.Unlock()
		next.ServeHTTP(w, r)
	}
}

// Deafen blocks all messages of other nodes from now on. Clients can still
// reach the node.
func (p *Node) Deafen() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deaf = true
	for _, conn := range p.hijacked {
		conn.Close()
	}
}

func (p *Node) routes() http.Handler {
	r := mux.NewRouter().UseEncodedPath().SkipClean(true)
	r.Handle(replication.Path, p.replicate(p.Core.Engine.Handler()))
	r.Handle(engine.RoomPath, p.Core.Engine.Handler())
	r.Handle(api.PathPartitionStates, rest.NewRouter(p.Status.Routes()...))
	counted := r.NewRoute().Subrouter()
	counted.Use(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			p.mu.Lock()
			if server, _ := req.Context().Value(http.ServerContextKey).(*http.Server); server == p.closed {
				p.mu.Unlock()
				panic(http.ErrAbortHandler)
			}
			p.requests.Add(1)
			p.mu.Unlock()
			defer p.requests.Done()
			next.ServeHTTP(w, req)
		})
	})
	if p.Feature != nil {
		added := http.NewServeMux()
		p.Feature.PeerRoutes(added)
		counted.MatcherFunc(func(req *http.Request, _ *mux.RouteMatch) bool {
			_, pattern := added.Handler(req)
			return pattern != ""
		}).Handler(added)
	}
	snapshots := p.Core.Engine.Handler()
	if p.WrapSnapshots != nil {
		snapshots = p.WrapSnapshots(snapshots)
	}
	counted.Handle(engine.SnapshotPath, snapshots)
	copies := p.Core.Engine.Handler()
	if p.WrapCopies != nil {
		copies = p.WrapCopies(copies)
	}
	counted.PathPrefix(engine.CopiesPath).Handler(copies)
	internal := http.NewServeMux()
	if !p.Released {
		p.Keyspace.PeerRoutes(internal)
	}
	p.Scanner.PeerRoutes(internal)
	p.Watcher.PeerRoutes(internal)
	internal.Handle(engine.Path, p.Core.Engine.Handler())
	counted.PathPrefix(engine.Path).Handler(internal)
	counted.Handle(stream.Path, p.streams)
	declared := slices.Concat(httpapi.KeyRoutes(p.Core.Router), p.Scanner.Routes(), p.Watcher.Routes(), p.Status.Routes())
	if p.Feature != nil {
		declared = append(declared, p.Feature.Routes()...)
	}
	counted.PathPrefix("/v1/").Handler(rest.NewRouter(declared...))
	return r
}

// Kill closes all connections and ends the node, without a hand-over.
func (p *Node) Kill() {
	if p.Core == nil {
		return
	}
	defer p.Cluster.hooks.stop()
	p.mu.Lock()
	p.closed = p.server
	p.mu.Unlock()
	_ = p.server.Close()
	p.serving.Wait()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	p.streams.Shutdown(ended)
	p.requests.Wait()
	p.closeFeatures()
	if err := p.Core.Close(); err != nil && !errors.Is(err, p.Disk.broken()) {
		p.T.Errorf("%s: close: %v", p.ID, err)
	}
	p.Core = nil
}

// Start starts a node for each ID.
func Start(t testing.TB, c *Control, ids ...string) map[string]*Node {
	t.Helper()
	return StartEach(t, c, ids, func(*Node) {})
}

// StartLazy is Start for tests of what a request does when it meets an expired value.
func StartLazy(t testing.TB, c *Control, ids ...string) map[string]*Node {
	t.Helper()
	return StartEach(t, c, ids, func(p *Node) { p.LazyExpiry = true })
}

// StartWith is like Start, and adds a feature to each node.
func StartWith[F feature.Feature](t testing.TB, c *Control, newFeature func(*core.Core) (F, error), ids ...string) map[string]*Node {
	t.Helper()
	return StartEach(t, c, ids, func(p *Node) {
		p.NewFeature = func(c *core.Core) (feature.Feature, error) { return newFeature(c) }
	})
}

// StartEach is like Start, and lets configure set the options of each node first.
func StartEach(t testing.TB, c *Control, ids []string, configure func(*Node)) map[string]*Node {
	t.Helper()
	all := map[string]*Node{}
	for _, id := range ids {
		all[id] = NewNode(t, c, id)
		configure(all[id])
		all[id].Start()
	}
	return all
}

// Options returns the options for a core that a test opens itself.
func Options(dir string) replica.Options {
	return replica.Options{Engine: engine.Options{Dir: dir, Dial: new(net.Dialer).DialContext, Logger: quiet()}}
}

// StartInMemory starts three nodes that store writes and delete expired values only when they
// must. The node named by released lacks the routes of package keyspace.
func StartInMemory(t *testing.T, released string) (*Control, []*Node) {
	t.Helper()
	c := NewControl(4, "a", "b", "c")
	var nodes []*Node
	for _, id := range []string{"a", "b", "c"} {
		p := NewNode(t, c, id)
		p.StoreAfter, p.LazyExpiry, p.Released = time.Hour, true, id == released
		p.Start()
		nodes = append(nodes, p)
	}
	return c, nodes
}
