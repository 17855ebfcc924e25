package storetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	_ "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype" // it registers its commands
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/server"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// logDelay is how long a write of the log takes, until a test sets another delay on [Node.Disk].
const logDelay = time.Millisecond

// smallMemTable is the smallest memtable of the storage. To allocate one is most of a node's start.
const smallMemTable = 8 << 20

// Node is one node with its HTTP server. It is killed when the test ends.
type Node struct {
	T       testing.TB
	ID, Dir string
	Cluster *Handle
	Disk    *testdisk.Disk

	// A test may change the following options before each Start.

	// NewFeature, if set, creates the node's Feature.
	NewFeature func(*core.Core) (feature.Feature, error)
	// StoreAfter is how long a write may stay in memory.
	StoreAfter time.Duration
	// LazyExpiry keeps expired values until a request meets them.
	LazyExpiry bool
	// LargeValues gives the storage its default memtable, which values of a megabyte need.
	LargeValues bool
	// Large is what the node can afford for large requests.
	Large memory.Large
	// QuotaBytes is the size of its memory quota. The default is no limit.
	QuotaBytes int
	// WrapSnapshots, if set, wraps the handler that serves the node's snapshots.
	WrapSnapshots func(http.Handler) http.Handler
	// WrapCopies, if set, wraps the handler for requests about the node's
	// copies.
	WrapCopies func(http.Handler) http.Handler

	// Each Start replaces the following fields. Core is nil while the node is down.

	Addr       string
	Core       *core.Core
	Router     *route.Router
	Batches    *route.Runner
	Feature    feature.Feature
	Keyspace   *keyspace.Keyspace
	Scanner    *scan.Scanner
	Watcher    *watch.Watcher
	Status     *status.Service
	Migrations *migrations.Service

	// registry contains the metrics of the node.
	registry *prometheus.Registry
	// features are in the order in which they were opened.
	features []feature.Feature
	binary   *server.Binary
	calls    *peer.SharedServer
	server   *http.Server
	serving  sync.WaitGroup
	// endRequests cancels the contexts of the server's requests.
	endRequests context.CancelFunc
	// transport carries the requests of the test.
	transport *http.Transport

	// host is the running process on the network. It is nil on the real machine.
	host        *memnet.Host
	realMachine bool
}

// NewNode returns a node that has not been started, with an empty disk.
func NewNode(t testing.TB, c *Control, id string) *Node {
	t.Helper()
	dir := testdisk.TempDir(t)
	p := &Node{
		T:          t,
		ID:         id,
		Dir:        filepath.Join(dir, id),
		Cluster:    c.Handle(id),
		Disk:       testdisk.New(filepath.Join(dir, "trash")),
		StoreAfter: 100 * time.Millisecond,
	}
	p.Disk.SetDelay(logDelay)
	t.Cleanup(p.Kill)
	return p
}

// Start starts the node with the data on its disk, at a new address.
func (p *Node) Start() {
	p.T.Helper()
	if err := p.TryStart(); err != nil {
		p.T.Fatalf("%s does not start: %v", p.ID, err)
	}
}

// TryStart is like Start, for a node that may refuse its disk.
func (p *Node) TryStart() error {
	session := p.Cluster.Session.Add(1)
	p.Cluster.killed.Store(false)
	network, addr, computer := p.boot(session)
	l, err := network.Listen("tcp", addr)
	if err != nil {
		return err
	}
	if err := p.open(network, computer); err != nil {
		return errors.Join(err, l.Close(), p.Disk.Forget())
	}
	p.transport = &http.Transport{DialContext: network.DialContext, MaxIdleConnsPerHost: 100}
	p.serve(l)
	p.Cluster.Update(func(m *clusterkit.Map) { m.Node(p.ID).Protocol = protocol.Latest })
	p.Cluster.OpenSession(p.ID, p.Addr, session)
	p.Cluster.hooks.run(p.Cluster, p.Core.Engine.Migrate)
	return nil
}

// open opens the core and the features.
func (p *Node) open(network clusterkit.Network, computer machine.Machine) error {
	p.registry = prometheus.NewRegistry()
	var data storage.Options
	if !p.LargeValues {
		data.MemTableBytes = smallMemTable
	}
	var err error
	p.Core, err = core.Open(p.Cluster, replica.Options{
		Engine: engine.Options{
			Dir:        p.Dir,
			Dial:       network.DialContext,
			Machine:    computer,
			Logger:     quiet(),
			Registerer: p.registry,
			Migration:  migrations.Limits(migration.Defaults(), quiet()),
		},
		Storage:    data,
		StoreAfter: p.StoreAfter,
		LazyExpiry: p.LazyExpiry,
		Large:      p.Large,
		QuotaBytes: p.QuotaBytes,
	})
	if err != nil {
		return err
	}
	p.Router = p.Core.Router
	p.Batches = p.Core.Batches
	if err := p.openFeatures(); err != nil {
		err = errors.Join(err, p.Core.Close())
		p.Core = nil
		return err
	}
	return nil
}

func (p *Node) openFeatures() error {
	var failures [4]error
	p.Scanner, failures[0] = scan.New(p.Core)
	p.Status, failures[1] = status.New(p.Core)
	p.Migrations, failures[2] = migrations.New(p.Core, p.Status)
	p.Keyspace = keyspace.New(p.Core, p.Scanner)
	p.Watcher = watch.New(p.Core)
	p.features = []feature.Feature{p.Scanner, p.Status, p.Migrations, p.Keyspace, p.Watcher}
	if p.NewFeature != nil {
		p.Feature, failures[3] = p.NewFeature(p.Core)
		p.features = append(p.features, p.Feature)
	}
	return errors.Join(failures[:]...)
}

// serve starts the HTTP server.
func (p *Node) serve(l net.Listener) {
	conns := connlimit.New(100)
	requests, cancel := context.WithCancel(context.Background())
	p.endRequests = cancel
	p.Addr = l.Addr().String()
	p.binary = server.NewBinary(p.Core, conns, func(*http.Request) bool { return true })
	p.server = &http.Server{
		Handler:           p.routes(),
		BaseContext:       func(net.Listener) context.Context { return requests },
		ConnContext:       conns.ConnContext,
		ReadHeaderTimeout: await.Timeout,
		ErrorLog:          slog.NewLogLogger(quiet().Handler(), slog.LevelInfo),
	}
	p.serving.Go(func() { _ = p.server.Serve(l) })
}

func (p *Node) routes() http.Handler {
	routes := server.KeyRoutes(p.Batches)
	peers := http.NewServeMux()
	for _, f := range p.features {
		routes = append(routes, f.Routes()...)
		f.PeerRoutes(peers)
	}
	ofEngine := p.Core.Engine.Handler()
	peers.Handle(engine.Path, ofEngine)
	if p.WrapSnapshots != nil {
		peers.Handle(engine.SnapshotPath, p.WrapSnapshots(ofEngine))
	}
	if p.WrapCopies != nil {
		peers.Handle(engine.CopiesPath, p.WrapCopies(ofEngine))
	}
	r := rest.NewRouter(rest.Guard(p.Core.Router.Admission(), nil, routes)...)
	p.calls = peer.NewSharedServer(peers)
	r.Handle(peer.SharedPath, p.calls)
	r.PathPrefix(engine.Path).Handler(peers)
	r.Handle(binaryconn.Path, p.binary)
	return r
}

// Deafen holds back all that other nodes send to this one on their own connections. The node's
// connections still work, and so do the requests of the test.
func (p *Node) Deafen() { p.Cluster.Network.ClosePorts(p.ID) }

// Kill breaks all connections and closes the node, without a hand-over. The test may then change
// its files.
func (p *Node) Kill() {
	if p.Core == nil {
		return
	}
	p.Cluster.killed.Store(true)
	if p.host != nil {
		p.host.Kill()
	}
	p.stopServing()
	for _, f := range slices.Backward(p.features) {
		f.Close()
	}
	diskFailed := errors.Is(p.Core.Engine.Failure(), wal.ErrFailed)
	if err := p.Core.Close(); err != nil && !diskFailed {
		p.T.Errorf("%s: close: %v", p.ID, err)
	}
	p.Core = nil
	p.Cluster.hooks.stop()
	if err := p.Disk.Forget(); err != nil {
		p.T.Error(err)
	}
}

// stopServing ends all requests and binary connections, and waits for them.
func (p *Node) stopServing() {
	p.endRequests()
	p.transport.CloseIdleConnections()
	_ = p.server.Shutdown(context.Background()) // it fails if the host has closed the listener
	p.serving.Wait()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	p.binary.Shutdown(ended)
	p.calls.Shutdown(ended)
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

// StartLarge is Start for tests with the largest values or batches.
func StartLarge(t testing.TB, c *Control, ids ...string) map[string]*Node {
	t.Helper()
	return StartEach(t, c, ids, func(p *Node) { p.LargeValues = true })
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

// Options returns the options for a core that a test opens itself, in place of the node. That
// core reaches no other node.
func (p *Node) Options() replica.Options {
	network, _, computer := p.boot(0)
	p.host.Kill()
	return replica.Options{Engine: engine.Options{Dir: p.Dir, Dial: network.DialContext, Machine: computer, Logger: quiet()}}
}

// StartInMemory starts three nodes that store writes and delete expired values only when they
// must.
func StartInMemory(t *testing.T) (*Control, []*Node) {
	t.Helper()
	c := NewControl(t, 4, "a", "b", "c")
	var nodes []*Node
	for _, id := range []string{"a", "b", "c"} {
		p := NewNode(t, c, id)
		p.StoreAfter = time.Hour
		p.LazyExpiry = true
		p.LargeValues = true
		p.Start()
		nodes = append(nodes, p)
	}
	return c, nodes
}
