package replica_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/mux"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/internal/engine/replication"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/httpapi"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/streamapi"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
)

func TestMain(m *testing.M) {
	// Badger leaves these behind when it refuses a damaged directory.
	goleak.VerifyTestMain(m,
		goleak.IgnoreTopFunction("github.com/dgraph-io/badger/v4.(*DB).monitorCache"),
		goleak.IgnoreTopFunction("github.com/dgraph-io/badger/v4.(*DB).updateSize"),
		goleak.IgnoreTopFunction("github.com/dgraph-io/badger/v4/y.(*WaterMark).process"),
		goleak.IgnoreTopFunction("github.com/dgraph-io/ristretto/v2/z.(*AllocatorPool).freeupAllocators"))
}

// Timeout is how long a test waits for something that must happen.
const Timeout = time.Minute

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Node is one node with its HTTP server on a loopback address.
type Node struct {
	T       testing.TB
	ID, Dir string
	Cluster *Handle
	Core    *core.Core
	// registry contains the metrics of the node.
	registry   *prometheus.Registry
	Router     router
	streams    *streamapi.Server
	Keyspace   *keyspace.Keyspace
	Scanner    *scan.Scanner
	Watcher    *watch.Watcher
	Status     *status.Service
	Migrations *migrations.Service
	Disk       *Disk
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

	Addr     string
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
	session := p.Cluster.session.Add(1)
	p.registry = prometheus.NewRegistry()
	p.Core, err = core.Open(p.Cluster, replica.Options{
		Engine: engine.Options{
			Dir: p.Dir, Dial: new(net.Dialer).DialContext, Logger: quiet(), Registerer: p.registry, LogFS: p.Disk,
			Migration: migrations.Limits(migration.Defaults(), quiet()),
		},
		StoreAfter: p.StoreAfter, LazyExpiry: p.LazyExpiry,
	})
	if err != nil {
		l.Close()
		p.T.Fatalf("%s does not open: %v", p.ID, err)
	}
	p.Router = router{p.Core.Router}
	var failures [3]error
	p.Scanner, failures[0] = scan.New(p.Core)
	p.Status, failures[1] = status.New(p.Core)
	p.Migrations, failures[2] = migrations.New(p.Core)
	if err := errors.Join(failures[:]...); err != nil {
		p.T.Fatal(err)
	}
	p.Keyspace = keyspace.New(p.Core, p.Scanner)
	p.Watcher = watch.New(p.Core)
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
	httpapi.RegisterPartitions(r, p.Status)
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
	httpapi.Register(counted, httpapi.Guarded{Router: p.Core.Router, Scanner: p.Scanner, Watcher: p.Watcher})
	httpapi.RegisterVerify(counted, p.Status)
	httpapi.RegisterPartitions(counted, p.Status)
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
	p.Watcher.Close()
	p.Keyspace.Close()
	p.Status.Close()
	p.Scanner.Close()
	if err := p.Core.Close(); err != nil && !errors.Is(err, p.Disk.broken()) {
		p.T.Errorf("%s: close: %v", p.ID, err)
	}
	p.Core = nil
}

// Request sends one request to the node's HTTP address.
func (p *Node) Request(ctx context.Context, method, key, value string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.Addr+api.PathKV+url.PathEscape(key), strings.NewReader(value))
	if err != nil {
		return "", err
	}
	req.Close = true // so that no connection outlives the test
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return "", err
	case resp.StatusCode == http.StatusNotFound:
		return "", api.ErrNotFound
	case resp.StatusCode == http.StatusServiceUnavailable:
		return "", fmt.Errorf("%s: %w: %s", resp.Status, api.ErrUnavailable, body)
	case resp.StatusCode >= 300:
		return "", fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), nil
}

// Insist repeats a request while it is refused. The router waits for a primary,
// but a busy machine may need longer to elect one.
func (p *Node) Insist(method, key, value string) (string, error) {
	p.T.Helper()
	for ctx := Context(p.T); ; {
		got, err := p.Request(ctx, method, key, value)
		if !errors.Is(err, api.ErrUnavailable) || ctx.Err() != nil {
			return got, err
		}
	}
}

// Ask sends an internal request, as from another node of the cluster, and
// returns the status of the response.
func (p *Node) Ask(path, cluster, body string) int {
	p.T.Helper()
	req, err := http.NewRequestWithContext(p.T.Context(), http.MethodPost, "http://"+p.Addr+path, strings.NewReader(body))
	if err != nil {
		p.T.Fatal(err)
	}
	req.Close = true // so that no connection outlives the test
	req.Header.Set("Clusterkit-Cluster", cluster)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		p.T.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

// Metric returns the value of a counter or gauge of the node. If label is not
// empty, it must be the value of a label.
func (p *Node) Metric(name, label string) float64 {
	p.T.Helper()
	families, err := p.registry.Gather()
	if err != nil {
		p.T.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	p.T.Fatalf("there is no metric %s %s", name, label)
	return 0
}

// WaitApplied waits until all committed entries are in the storage.
func (p *Node) WaitApplied() {
	p.T.Helper()
	const backlog = "kvstore_apply_backlog_bytes"
	for deadline := time.After(Timeout); ; {
		families, err := p.registry.Gather()
		if err != nil {
			p.T.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == backlog && f.GetMetric()[0].GetGauge().GetValue() == 0 {
				return
			}
		}
		select {
		case <-deadline:
			p.T.Fatalf("%s keeps a backlog", p.ID)
		case <-time.After(time.Millisecond):
		}
	}
}

func (p *Node) Set(key, value string) {
	p.T.Helper()
	if _, err := p.Insist(http.MethodPut, key, value); err != nil {
		p.T.Fatalf("set %s through %s: %v", key, p.ID, err)
	}
}

func (p *Node) Delete(key string) {
	p.T.Helper()
	if _, err := p.Insist(http.MethodDelete, key, ""); err != nil {
		p.T.Fatalf("delete %s through %s: %v", key, p.ID, err)
	}
}

func (p *Node) Want(key, value string) {
	p.T.Helper()
	if got, err := p.Insist(http.MethodGet, key, ""); err != nil || got != value {
		p.T.Fatalf("get %s through %s: %q, %v, want %q", key, p.ID, got, err, value)
	}
}

func (p *Node) WantAbsent(key string) {
	p.T.Helper()
	if got, err := p.Insist(http.MethodGet, key, ""); !errors.Is(err, api.ErrNotFound) {
		p.T.Fatalf("get %s through %s: %q, %v, want that it is absent", key, p.ID, got, err)
	}
}

// Start starts a node for each ID.
func Start(t testing.TB, c *Control, ids ...string) map[string]*Node {
	t.Helper()
	return StartEach(t, c, ids, func(*Node) {})
}

// StartLazy is startAll for tests of what a request does when it meets an expired value.
func StartLazy(t testing.TB, c *Control, ids ...string) map[string]*Node {
	t.Helper()
	return StartEach(t, c, ids, func(p *Node) { p.LazyExpiry = true })
}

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

// WaitFor waits until the map satisfies the condition.
func (c *Control) WaitFor(t testing.TB, what string, ok func(*clusterkit.Map) bool) {
	t.Helper()
	deadline := time.After(Timeout)
	for {
		m, changed := c.Current()
		if ok(m) {
			return
		}
		select {
		case <-changed:
		case <-deadline:
			t.Fatalf("it did not happen that %s: %+v", what, m.Partitions)
		}
	}
}

// WaitInSync waits until every partition has n members in sync.
func (c *Control) WaitInSync(t testing.TB, n int) {
	t.Helper()
	c.WaitFor(t, fmt.Sprintf("%d members of each partition are in-sync", n), func(m *clusterkit.Map) bool {
		for _, p := range m.Partitions {
			if len(p.InSync) != n {
				return false
			}
		}
		return true
	})
}

// keyed is a client with the key of its request.
type keyed struct {
	Key       []byte
	Database  int
	NoForward bool
}

func (k keyed) client() route.Client {
	return route.Client{Database: k.Database, NoForward: k.NoForward}
}

// router adds requests for one key to a router.
type router struct{ *route.Router }

func (rt router) Get(ctx context.Context, k keyed) (api.Result, error) {
	return rt.Router.Get(ctx, k.client(), k.Key)
}

func (rt router) MGet(ctx context.Context, k keyed, keys [][]byte) ([]api.Result, error) {
	return rt.Router.MGet(ctx, k.client(), keys)
}

func (rt router) Execute(ctx context.Context, k keyed, b api.Batch) ([]api.Result, error) {
	return rt.Router.Execute(ctx, k.client(), b)
}

// Set writes the value of a key and returns its version.
func (rt router) Set(ctx context.Context, k keyed, value []byte) (string, error) {
	results, err := rt.Execute(ctx, k, api.Batch{Commands: []api.Command{{Op: api.OpSet, Key: k.Key, Value: value}}})
	if err != nil {
		return "", err
	}
	return results[0].Version, nil
}

// Delete removes a key.
func (rt router) Delete(ctx context.Context, k keyed) error {
	_, err := rt.Execute(ctx, k, api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: k.Key}}})
	return err
}

func Options(dir string) replica.Options {
	return replica.Options{Engine: engine.Options{Dir: dir, Dial: new(net.Dialer).DialContext, Logger: quiet()}}
}
