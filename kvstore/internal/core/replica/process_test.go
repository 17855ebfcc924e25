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

// testTimeout is how long a test waits for something that must happen.
const testTimeout = time.Minute

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// process is one node with its HTTP server on a loopback address.
type process struct {
	t       testing.TB
	id, dir string
	cluster *handle
	node    *core.Core
	// registry contains the metrics of the node.
	registry   *prometheus.Registry
	router     router
	streams    *streamapi.Server
	keys       *keyspace.Keyspace
	scans      *scan.Scanner
	watches    *watch.Watcher
	status     *status.Service
	migrations *migrations.Service
	disk       *disk
	// released makes the node lack the routes that release 1001d72 lacks.
	released bool
	// storeAfter is how long a write may stay in memory.
	storeAfter time.Duration
	// lazyExpiry keeps expired values until a request meets them.
	lazyExpiry bool
	// spoil, if set, wraps the handler that serves the node's snapshots.
	spoil func(http.Handler) http.Handler
	// spoilCopies, if set, wraps the handler for requests about the node's
	// copies.
	spoilCopies func(http.Handler) http.Handler

	addr     string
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

// newProcess returns a node that has not been started, with an empty disk.
func newProcess(t testing.TB, c *control, id string) *process {
	t.Helper()
	p := &process{t: t, id: id, dir: t.TempDir(), cluster: &handle{control: c, id: id}, disk: &disk{FS: durable.OS}, storeAfter: 100 * time.Millisecond}
	t.Cleanup(p.kill)
	return p
}

// start starts the node with the data on its disk, at a new address.
func (p *process) start() {
	p.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		p.t.Fatal(err)
	}
	session := p.cluster.session.Add(1)
	p.registry = prometheus.NewRegistry()
	p.node, err = core.Open(p.cluster, replica.Options{
		Engine: engine.Options{
			Dir: p.dir, Dial: new(net.Dialer).DialContext, Logger: quiet(), Registerer: p.registry, LogFS: p.disk,
			Migration: migrations.Limits(migration.Defaults(), quiet()),
		},
		StoreAfter: p.storeAfter, LazyExpiry: p.lazyExpiry,
	})
	if err != nil {
		l.Close()
		p.t.Fatalf("%s does not open: %v", p.id, err)
	}
	p.router = router{p.node.Router}
	var failures [3]error
	p.scans, failures[0] = scan.New(p.node)
	p.status, failures[1] = status.New(p.node)
	p.migrations, failures[2] = migrations.New(p.node)
	if err := errors.Join(failures[:]...); err != nil {
		p.t.Fatal(err)
	}
	p.keys = keyspace.New(p.node, p.scans)
	p.watches = watch.New(p.node)
	p.streams = streamapi.New(p.node, connlimit.New(100), func(*http.Request) bool { return true })
	p.addr = l.Addr().String()
	p.server = &http.Server{Handler: p.routes(), ReadHeaderTimeout: testTimeout, ErrorLog: slog.NewLogLogger(quiet().Handler(), slog.LevelInfo)}
	p.server.ConnContext = connlimit.New(1).ConnContext
	server := p.server
	p.serving.Go(func() { _ = server.Serve(l) })
	p.cluster.update(func(m *clusterkit.Map) {
		m.Nodes = slices.Clone(m.Nodes)
		if m.Node(p.id).Protocol = protocol.Latest; p.released {
			m.Node(p.id).Protocol = protocol.OldestPeer
		}
	})
	p.cluster.open(p.id, p.addr, session)
	p.cluster.hooks.run(p.cluster, p.node.Engine.Migrate)
}

// replicate serves a connection on which another node replicates to this one.
func (p *process) replicate(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		if p.hijacked = append(p.hijacked, connlimit.ConnOf(r)); p.deaf {
			connlimit.ConnOf(r).Close()
		}
		p.mu.Unlock()
		next.ServeHTTP(w, r)
	}
}

// deafen blocks all messages of other nodes from now on. Clients can still
// reach the node.
func (p *process) deafen() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deaf = true
	for _, conn := range p.hijacked {
		conn.Close()
	}
}

func (p *process) routes() http.Handler {
	r := mux.NewRouter().UseEncodedPath().SkipClean(true)
	r.Handle(replication.Path, p.replicate(p.node.Engine.Handler()))
	r.Handle(engine.RoomPath, p.node.Engine.Handler())
	httpapi.RegisterPartitions(r, p.status)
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
	snapshots := p.node.Engine.Handler()
	if p.spoil != nil {
		snapshots = p.spoil(snapshots)
	}
	counted.Handle(engine.SnapshotPath, snapshots)
	copies := p.node.Engine.Handler()
	if p.spoilCopies != nil {
		copies = p.spoilCopies(copies)
	}
	counted.PathPrefix(engine.CopiesPath).Handler(copies)
	internal := http.NewServeMux()
	if !p.released {
		p.keys.PeerRoutes(internal)
	}
	p.scans.PeerRoutes(internal)
	p.watches.PeerRoutes(internal)
	internal.Handle(engine.Path, p.node.Engine.Handler())
	counted.PathPrefix(engine.Path).Handler(internal)
	counted.Handle(stream.Path, p.streams)
	httpapi.Register(counted, httpapi.Guarded{Router: p.node.Router, Scanner: p.scans, Watcher: p.watches})
	httpapi.RegisterVerify(counted, p.status)
	httpapi.RegisterPartitions(counted, p.status)
	return r
}

// kill closes all connections and ends the node, without a hand-over.
func (p *process) kill() {
	if p.node == nil {
		return
	}
	defer p.cluster.hooks.stop()
	p.mu.Lock()
	p.closed = p.server
	p.mu.Unlock()
	_ = p.server.Close()
	p.serving.Wait()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	p.streams.Shutdown(ended)
	p.requests.Wait()
	p.watches.Close()
	p.keys.Close()
	p.status.Close()
	p.scans.Close()
	if err := p.node.Close(); err != nil && !errors.Is(err, p.disk.broken()) {
		p.t.Errorf("%s: close: %v", p.id, err)
	}
	p.node = nil
}

// request sends one request to the node's HTTP address.
func (p *process) request(ctx context.Context, method, key, value string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+p.addr+api.PathKV+url.PathEscape(key), strings.NewReader(value))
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

// insist repeats a request while it is refused. The router waits for a primary,
// but a busy machine may need longer to elect one.
func (p *process) insist(method, key, value string) (string, error) {
	p.t.Helper()
	for ctx := within(p.t); ; {
		got, err := p.request(ctx, method, key, value)
		if !errors.Is(err, api.ErrUnavailable) || ctx.Err() != nil {
			return got, err
		}
	}
}

// ask sends an internal request, as from another node of the cluster, and
// returns the status of the response.
func (p *process) ask(path, cluster, body string) int {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, "http://"+p.addr+path, strings.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	req.Close = true // so that no connection outlives the test
	req.Header.Set("Clusterkit-Cluster", cluster)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		p.t.Fatal(err)
	}
	resp.Body.Close()
	return resp.StatusCode
}

// metric returns the value of a counter or gauge of the node. If label is not
// empty, it must be the value of a label.
func (p *process) metric(name, label string) float64 {
	p.t.Helper()
	families, err := p.registry.Gather()
	if err != nil {
		p.t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	p.t.Fatalf("there is no metric %s %s", name, label)
	return 0
}

// waitApplied waits until all committed entries are in the storage.
func (p *process) waitApplied() {
	p.t.Helper()
	const backlog = "kvstore_apply_backlog_bytes"
	for deadline := time.After(testTimeout); ; {
		families, err := p.registry.Gather()
		if err != nil {
			p.t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == backlog && f.GetMetric()[0].GetGauge().GetValue() == 0 {
				return
			}
		}
		select {
		case <-deadline:
			p.t.Fatalf("%s keeps a backlog", p.id)
		case <-time.After(time.Millisecond):
		}
	}
}

func (p *process) set(key, value string) {
	p.t.Helper()
	if _, err := p.insist(http.MethodPut, key, value); err != nil {
		p.t.Fatalf("set %s through %s: %v", key, p.id, err)
	}
}

func (p *process) delete(key string) {
	p.t.Helper()
	if _, err := p.insist(http.MethodDelete, key, ""); err != nil {
		p.t.Fatalf("delete %s through %s: %v", key, p.id, err)
	}
}

func (p *process) want(key, value string) {
	p.t.Helper()
	if got, err := p.insist(http.MethodGet, key, ""); err != nil || got != value {
		p.t.Fatalf("get %s through %s: %q, %v, want %q", key, p.id, got, err, value)
	}
}

func (p *process) wantAbsent(key string) {
	p.t.Helper()
	if got, err := p.insist(http.MethodGet, key, ""); !errors.Is(err, api.ErrNotFound) {
		p.t.Fatalf("get %s through %s: %q, %v, want that it is absent", key, p.id, got, err)
	}
}

// startAll starts a node for each ID.
func startAll(t testing.TB, c *control, ids ...string) map[string]*process {
	t.Helper()
	return startEach(t, c, ids, func(*process) {})
}

// startLazy is startAll for tests of what a request does when it meets an expired value.
func startLazy(t testing.TB, c *control, ids ...string) map[string]*process {
	t.Helper()
	return startEach(t, c, ids, func(p *process) { p.lazyExpiry = true })
}

func startEach(t testing.TB, c *control, ids []string, configure func(*process)) map[string]*process {
	t.Helper()
	all := map[string]*process{}
	for _, id := range ids {
		all[id] = newProcess(t, c, id)
		configure(all[id])
		all[id].start()
	}
	return all
}

// waitFor waits until the map satisfies the condition.
func (c *control) waitFor(t testing.TB, what string, ok func(*clusterkit.Map) bool) {
	t.Helper()
	deadline := time.After(testTimeout)
	for {
		m, changed := c.current()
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

// waitInSync waits until every partition has n members in sync.
func (c *control) waitInSync(t testing.TB, n int) {
	t.Helper()
	c.waitFor(t, fmt.Sprintf("%d members of each partition are in-sync", n), func(m *clusterkit.Map) bool {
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

func optionsFor(dir string) replica.Options {
	return replica.Options{Engine: engine.Options{Dir: dir, Dial: new(net.Dialer).DialContext, Logger: quiet()}}
}
