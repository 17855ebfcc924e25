// Package repair compares replicas, and coordinates the repair of corrupt ones with the other nodes.
// compare.go begins the comparisons.
//
// A corrupt replica may have the last intact copy of other keys. So it keeps its data and its place
// in the in-sync set, and the application repairs it in place (repair.go). Meanwhile a healthier
// replica leads (health.go). No replica is deleted while another one may need it (deletion.go).
// Only an operator can give up data that no replica has (loss.go).
package repair

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Path is the prefix of the HTTP paths that a [Manager] serves.
const Path = "/internal/repair/"

const (
	// pollInterval is how often a waiting task looks at the other replicas, or at its own.
	pollInterval = 250 * time.Millisecond
	// After an attempt that leaves corruption, a repair pauses for pauseFactor times as long as the
	// attempt took, within these limits.
	pauseFactor = 4
	minPause    = time.Second
	maxPause    = time.Minute
	// attemptsBeforeRebuild is how often a repair in place must fail before a rebuild is considered.
	attemptsBeforeRebuild = 3
	maxConcurrentRepairs  = 4
)

// Manager runs the repairs of one node, and serves those of the others.
type Manager struct {
	opts  Options
	ctx   context.Context
	slots chan struct{}
	wg    sync.WaitGroup
	// followed is the map by which the node deletes replicas. It can be older than the latest one.
	followed atomic.Pointer[clusterkit.Map]
	// highestFactor is the highest replication factor that this process has seen.
	highestFactor atomic.Int64

	mu sync.Mutex
	// repairing has the partitions whose repair is running.
	repairing map[uint32]bool
	attempts  map[uint32]chan struct{}
	// searched has the nodes that have responded throughout the last attempt to repair a partition.
	searched  map[uint32][]string
	reports   map[replicaID]report
	deletions map[uint32]*deletion
}

// New returns a manager whose work stops when the context ends.
func New(ctx context.Context, opts Options) *Manager {
	return &Manager{
		opts:      opts,
		ctx:       ctx,
		slots:     make(chan struct{}, maxConcurrentRepairs),
		repairing: map[uint32]bool{},
		attempts:  map[uint32]chan struct{}{},
		searched:  map[uint32][]string{},
		reports:   map[replicaID]report{},
		deletions: map[uint32]*deletion{},
	}
}

// Close waits for all work. The context of [New] must have ended before.
func (m *Manager) Close() { m.wg.Wait() }

// Handler serves the other nodes under [Path].
func (m *Manager) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle(healthCall.Pattern(), healthCall.Serve(m.serveHealth))
	mux.HandleFunc(readCall.Pattern(), m.serveRead)
	return mux
}

// Start begins to repair a partition in place, unless that is in progress.
func (m *Manager) Start(id uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.repairing[id] {
		return
	}
	m.repairing[id] = true
	delete(m.searched, id)
	ctx, cancel := context.WithCancel(m.ctx)
	m.wg.Go(func() { m.avoidLeading(ctx, id) })
	m.wg.Go(func() {
		defer cancel()
		m.repair(ctx, id)
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.repairing, id)
	})
}

// repair retries until the replica is intact or discarded. It discards the replica only if an attempt
// fails after another replica has proved to be intact.
func (m *Manager) repair(ctx context.Context, id uint32) {
	replaceable := false
	for attempts := 1; ; attempts++ {
		checkpoint, _ := m.opts.Storage.Checkpoint(id)
		took, err := m.attempt(ctx, id, m.opts.Storage.Repair)
		if err != nil && ctx.Err() == nil {
			m.opts.Logger.Warn("cannot repair a replica; retrying", "partition", id, "err", err)
		}
		health := m.Health(id)
		if ctx.Err() != nil || !health.Repairable() {
			return
		}
		if replaceable {
			m.opts.Storage.MarkCorrupt(id, checkpoint.Generation, "it cannot be repaired in place")
			return
		}
		// The log may still overwrite the lost values of a replica that is catching up.
		stuck := health == Corrupt || m.isInSync(id)
		replaceable = stuck && attempts >= attemptsBeforeRebuild && m.hasIntactPeer(ctx, id)
		m.pause(ctx, id, health, min(max(pauseFactor*took, minPause), maxPause))
	}
}

// attempt runs one repair, and returns how long that took.
func (m *Manager) attempt(ctx context.Context, id uint32, repair func(context.Context, uint32, []*Source) error) (time.Duration, error) {
	lock := m.attemptLock(id)
	lock <- struct{}{}
	defer func() { <-lock }()
	select {
	case m.slots <- struct{}{}:
		defer func() { <-m.slots }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	began := time.Now()
	sources := m.sources(id)
	err := repair(ctx, id, sources)

	var searched []string
	for _, source := range sources {
		if err == nil && source.failure == nil {
			searched = append(searched, source.node.ID)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.searched[id] = searched
	return time.Since(began), err
}

// attemptLock returns the semaphore that admits one attempt for a partition at a time.
func (m *Manager) attemptLock(id uint32) chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.attempts[id] == nil {
		m.attempts[id] = make(chan struct{}, 1)
	}
	return m.attempts[id]
}

// pause waits for the duration, or until the replica's health changes.
func (m *Manager) pause(ctx context.Context, id uint32, health Health, duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); {
		if sleep.For(ctx, pollInterval) != nil || m.Health(id) != health {
			return
		}
	}
}

func (m *Manager) isInSync(id uint32) bool { return isInSync(m.opts.Map(), id, m.opts.Self) }

func isInSync(cluster *clusterkit.Map, id uint32, node string) bool {
	p := &cluster.Partitions[id]
	member, assigned := cluster.CurrentMember(p, node)
	return assigned && p.IsInSync(member)
}
