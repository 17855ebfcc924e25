// Package clusterview keeps the requests of a client in one cluster, and follows that cluster's
// membership. The Go client and kvctl use it.
//
// An address does not identify a cluster. A proxy can be pointed at another one, and a port can be
// reused. So a [View] asks the configured endpoints for their cluster, and decides which one to follow.
// A request takes three steps:
//
//  1. [Ring.Pick] returns an address.
//  2. [View.Resolve] returns the [Cluster] for the request.
//  3. [Transport.Send] sends it so that no other cluster executes it.
//
// Requests that belong together, such as the pages of a scan, share a context from [Pin].
package clusterview

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Config configures a [View].
type Config struct {
	// Endpoints are the addresses that the user has configured. At least one is required.
	Endpoints []string
	Login     identity.Login
	// Name is sent as the header User-Agent. Default: [ProgramName].
	Name string
	// Dial opens the connections. Default: TCP, with the last known addresses of a name if DNS fails.
	Dial identity.DialFunc
	// DialTimeout limits a call of Dial. Default: no limit.
	DialTimeout time.Duration
	// Logger receives a warning when the endpoints lead to another cluster, or DNS fails. Default: no logging.
	Logger *slog.Logger
}

// View is what a client knows about its cluster: the identity, the members, and the addresses to use.
// It is safe for concurrent use.
type View struct {
	// Ring has the endpoints, or the members while no endpoint leads to the cluster.
	Ring *Ring

	endpoints []string
	name      string
	log       *slog.Logger
	connector *connector
	poller    *poller

	current atomic.Pointer[Cluster]
	// anonymous is set if an endpoint works but names no cluster, like a mock server.
	anonymous atomic.Bool
	// identifying has a semaphore for each endpoint, so that a burst of first requests asks it once.
	identifying map[string]chan struct{}
	// checking is a semaphore that admits one check at a time.
	checking chan struct{}

	mu        sync.Mutex
	knowledge knowledge
	// checkedAt is when the last check ended.
	checkedAt time.Time
}

// New returns a view that has not connected yet. It returns an error if the token is malformed.
func New(cfg Config) (*View, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	connector, err := newConnector(cfg)
	if err != nil {
		return nil, err
	}
	endpoints := distinct(cfg.Endpoints)
	v := &View{
		Ring:        newRing(endpoints),
		endpoints:   endpoints,
		name:        cmp.Or(cfg.Name, ProgramName()),
		log:         cfg.Logger,
		connector:   connector,
		identifying: map[string]chan struct{}{},
		checking:    make(chan struct{}, 1),
		knowledge:   newKnowledge(endpoints),
	}
	for _, addr := range endpoints {
		v.identifying[addr] = make(chan struct{}, 1)
	}
	v.poller = newPoller(v)
	v.current.Store(newCluster())
	return v, nil
}

// Endpoints returns the configured addresses. The caller must not modify them.
func (v *View) Endpoints() []string { return v.endpoints }

// Current returns the cluster that the view follows. It takes no lock.
func (v *View) Current() *Cluster { return v.current.Load() }

// ClusterUUID returns the UUID of the current cluster.
func (v *View) ClusterUUID() string { return v.Current().UUID }

// Use returns the current cluster for a request, without waiting for its identity. It returns an
// error if the endpoints lead to different clusters, or the context is pinned to another one.
func (v *View) Use(ctx context.Context) (*Cluster, error) {
	v.poller.markUsed()
	cluster := v.Current()
	if cluster.conflict != nil {
		v.poller.checkSoon()
		return nil, cluster.conflict
	}
	if err := cluster.SameAs(Pinned(ctx)); err != nil {
		return nil, err
	}
	return cluster, nil
}

// Resolve is like [View.Use] for a request to addr. If the cluster is not known yet, it first asks
// that endpoint, and compares the others with it.
func (v *View) Resolve(ctx context.Context, addr string) (*Cluster, error) {
	v.poller.start()
	if err := v.identify(ctx, addr); err != nil {
		return nil, err
	}
	return v.Use(ctx)
}

func (v *View) needsIdentity() bool { return v.Current().UUID == "" && !v.anonymous.Load() }

// identify makes the first check. It returns an error if the endpoint does not respond.
func (v *View) identify(ctx context.Context, addr string) error {
	semaphore, isEndpoint := v.identifying[addr]
	if !isEndpoint || !v.needsIdentity() {
		return nil
	}
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if !v.needsIdentity() {
		return nil
	}
	first := v.ask(ctx, addr)
	switch {
	case first.err != nil:
		return first.err
	case first.uuid != "":
		v.check(ctx, first)
	case first.status < http.StatusInternalServerError:
		v.anonymous.Store(true)
	}
	return context.Cause(ctx)
}

// WhileInUse returns a context for a request that stays open, such as a watch. It ends when the view
// leaves the current cluster, or stops using addr. An old cluster and a removed node may keep running,
// and would keep the request waiting for writes that they no longer get.
func (v *View) WhileInUse(ctx context.Context, addr string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	end := func() { cancel(fmt.Errorf("the client no longer uses %s", addr)) }
	stop := context.AfterFunc(v.Current().followed, end)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		v.Ring.awaitRemoval(ctx, addr)
		end()
	})
	return ctx, func() {
		stop()
		cancel(nil)
		waiting.Wait()
	}
}

// LearnMembers records the addresses of the members in one version of a cluster's map.
func (v *View) LearnMembers(uuid string, version uint64, members []string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.knowledge.learn(report{uuid: uuid, version: version, members: members})
	v.prefetchMembers()
}

// Start begins to follow the cluster in the background. [View.Resolve] does that too.
func (v *View) Start() { v.poller.start() }

// Close stops the background work, and closes its connections. The next request starts it again.
func (v *View) Close() {
	v.poller.stop()
	v.connector.reports.CloseIdleConnections()
	v.connector.names.Close()
}

// distinct returns the addresses in their order, without duplicates.
func distinct(addrs []string) []string {
	var unique []string
	for _, addr := range addrs {
		if !slices.Contains(unique, addr) {
			unique = append(unique, addr)
		}
	}
	return unique
}
