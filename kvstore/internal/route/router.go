package route

import (
	"context"
	"hash/maphash"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/admission"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Cluster is what a router needs of clusterkit: the map, the lease, and the partition of a key.
type Cluster interface {
	engine.Cluster
	PartitionIndex(key []byte) (int, error)
}

// Options configures a [Router]. All fields are required.
type Options struct {
	Cluster    Cluster
	Replicas   *replica.Node
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Admission  *admission.Controller
}

// Router executes a request for any key, on any node. It serves a read from this
// node's replicas if it can, and otherwise takes the request to the primary. During a
// failover it waits for the new primary, up to a timeout. All methods may be
// called concurrently. Their errors are those of package api.
type Router struct {
	id       string
	cluster  Cluster
	replicas *replica.Node
	engine   *engine.Node
	log      *slog.Logger
	metrics  *metrics
	// conns has one binary connection to each node to which this one forwards requests. largeConns has
	// another for large requests and their steps, because a connection sends long messages one after the other.
	conns        binaryconn.Pool
	largeConns   binaryconn.Pool
	scriptRunner atomic.Pointer[ScriptRunner]
	methodRunner atomic.Pointer[MethodRunner]
	// waitlist makes groups of the transactions that this node coordinates, and that want the same keys.
	// coordinators has a task for each group that runs.
	waitlist     *txn.Waitlist
	groupBatcher groupBatcher
	coordinators *task.Runner
	hotKeys      hotKeys
	admission    *admission.Controller
	// largeDelays counts how often a request has got more time, because a large one had locked its keys.
	largeDelays atomic.Uint64
	// round counts how often this node has revoked its permits to write ([message.Permit]). Each new
	// permit carries the count, so a primary can tell whether it is older than a revocation: see
	// [Router.NewRound].
	round atomic.Uint64

	// created is the base of [Router.now].
	created time.Time
	// started is closed when requests no longer wait for this node to get a current cluster map after its
	// start: see [Router.AwaitStart].
	started chan struct{}
	// running is the context of the work in the background. [Router.Close] ends it, and waits for that work.
	running    context.Context
	stop       context.CancelFunc
	background sync.WaitGroup
}

// New returns the router of a node. The caller must close it.
func New(opts Options) (*Router, error) {
	rt := &Router{
		id:        opts.Cluster.Self().ID,
		cluster:   opts.Cluster,
		replicas:  opts.Replicas,
		engine:    opts.Replicas.Engine(),
		log:       opts.Logger,
		metrics:   newMetrics(),
		admission: opts.Admission,
		created:   time.Now(),
		started:   make(chan struct{}),
	}
	if err := rt.registerMetrics(opts.Registerer); err != nil {
		return nil, err
	}
	for _, pool := range []*binaryconn.Pool{&rt.conns, &rt.largeConns} {
		pool.Dial = rt.engine.Peers().Dial
		pool.Header = http.Header{kvwire.HeaderNoForward: {"1"}}
		pool.MinPause = 10 * time.Millisecond
		pool.MaxPause = 50 * time.Millisecond
	}

	rt.hotKeys.seed = maphash.MakeSeed()
	rt.waitlist = txn.NewWaitlist(rt.startGroup, rt.partitionOf)
	rt.groupBatcher.waitlist = rt.waitlist
	rt.coordinators = task.NewRunner()
	rt.running, rt.stop = context.WithCancel(context.Background())
	rt.background.Go(func() { rt.followStart(rt.running) })
	rt.background.Go(func() { rt.recoverTransactions(rt.running) })
	return rt, nil
}

// Close stops the background work, and closes the connections to other nodes. All requests must have ended.
func (rt *Router) Close() {
	rt.stop()
	rt.background.Wait()
	rt.coordinators.Close()
	rt.conns.Close()
	rt.largeConns.Close()
}

// now is [time.Now] for timeouts and durations. It costs half as much, because it does not read the time of day.
func (rt *Router) now() time.Time { return rt.created.Add(time.Since(rt.created)) }

// Partition returns the partition of a key.
func (rt *Router) Partition(key []byte) (int, error) {
	part, err := rt.cluster.PartitionIndex(key)
	if err != nil {
		return 0, ErrNoMap(rt.cluster)
	}
	return part, nil
}

// partitionOf is [Router.Partition] for a node that has a map.
func (rt *Router) partitionOf(key []byte) uint32 {
	part, _ := rt.cluster.PartitionIndex(key)
	return uint32(part)
}

// PartitionOfPrefix returns the partition of all keys with the prefix, or -1 if they may be in any.
// They share a partition if the prefix has a {tag}.
func (rt *Router) PartitionOfPrefix(prefix []byte) (int, error) {
	part, err := rt.Partition(prefix)
	if err != nil {
		return 0, err
	}
	_, afterBrace, _ := strings.Cut(string(prefix), "{")
	tagged := strings.IndexByte(afterBrace, '}') > 0
	if !tagged || rt.cluster.Map().Config.Hash != clusterkit.HashCRC16Slots {
		return -1, nil
	}
	return part, nil
}

// Executor has the methods through which requests enter the router. [Router] implements it, and so does
// code that prepares requests and then passes them on to the router.
type Executor interface {
	Do(caller *Caller, r message.Request) ([]message.Reply, error)
	ReadHere(caller *Caller, r message.Request) (command.Response, bool)
	Place(caller *Caller, p *Pipeline, dst []Placed) []Placed
	EndPipeline(caller *Caller)
	ReportRejection(database int, commands []message.Args, err error)
}
