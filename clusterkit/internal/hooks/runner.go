// Package hooks calls the functions of the application that copy partitions. It finds the
// copies that have to be made, repeats calls that fail, and notices when a copy is
// complete. It also calls the functions that delete the partitions that have left the node.
package hooks

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Runner finds the copies that have to be made and calls the hooks. The map records
// what is complete: a copy that was not acknowledged is not in sync. Copies of a
// partition that starts empty are in sync immediately, so the cursor records them.
// After a restart, hooks are therefore called only for copies that are not complete.
type Runner struct {
	// node and store identify this node's own copies.
	node, store string
	// joined reports whether the map includes the start of this node's session. Earlier
	// maps are ignored.
	joined func(*topology.Map) bool
	// Acknowledge is called for a copy on this node when all hooks have returned. It
	// may be nil.
	Acknowledge func(ctx context.Context, partition int, c topology.Member)
	// MinMapVersion returns a map version that every node with a session has reached.
	// It is nil with ManagedReplication.
	MinMapVersion func() uint64
	// StillRunning reports whether the node still runs the same process and responds.
	// It is nil with ManagedReplication.
	StillRunning func(ctx context.Context, n *topology.Node) bool
	Cursor       *Cursor
	// Node and Fence are needed only with release hooks, and Node.Map also with StillRunning.
	Node  Node
	Fence *Fence
	// application decides which goroutines of a hook are awaited.
	application *spawned.Application
	log         *slog.Logger
	// changed is notified when there is a newer map.
	changed wait.Broadcast

	mu           sync.Mutex
	hooks        []Hook
	copier       Hook
	releaseHooks []ReleaseHook
	sealed       bool
	// isUnchecked is set if a copy can complete on the return of a hook that cannot report a failure.
	isUnchecked bool
	// heldBack has the application's release hooks until the start. They stay there if isUnchecked is set.
	heldBack []ReleaseHook
	// watching is set once the application has a hook whose goroutines are awaited.
	watching bool
	// blind is the warning of a program whose goroutines cannot be seen, or "".
	blind string
	// newest is nil until this node has joined.
	newest *topology.Map
	// jobs contains the copies to make, by partition and in order. It includes copies
	// whose hooks have returned but that are not in sync yet.
	jobs map[int][]*copyJob
	// releases contains the partitions to release, and releasing those whose hooks run.
	releases  map[int]*release
	releasing map[int]*releaseCall
	// abandoned counts the cancelled calls of the copy hooks whose goroutines still work, by partition.
	abandoned map[int]int
	// emptyStarts contains, for each partition that started empty and is still fenced, the
	// version of a map that shows the start.
	emptyStarts map[int]uint64
	// polling is set while a goroutine checks what releases and emptyStarts wait for.
	polling bool
	// busy contains the partitions with a running goroutine.
	busy    map[int]bool
	stopped bool
	// wg counts the goroutines of the partitions, and acks the acknowledgements.
	wg     wait.Group
	acks   sync.WaitGroup
	ctx    context.Context
	cancel context.CancelFunc
}

// NewRunner returns the runner of a node. joined reports whether the map includes the start
// of this node's session.
func NewRunner(node, store string, joined func(*topology.Map) bool, log *slog.Logger) *Runner {
	h := &Runner{
		node: node, store: store, joined: joined, log: log, application: spawned.NewApplication(),
		jobs: make(map[int][]*copyJob), busy: make(map[int]bool),
		releases: make(map[int]*release), releasing: make(map[int]*releaseCall), abandoned: make(map[int]int), emptyStarts: make(map[int]uint64),
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

// Add panics after seal.
func (h *Runner) Add(hook Hook) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuseIfSealed()
	h.hooks = append(h.hooks, hook)
}

// AddUnchecked is like [Runner.Add], for a hook that cannot report a failure.
func (h *Runner) AddUnchecked(hook Hook) {
	h.Add(hook)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isUnchecked = h.Acknowledge != nil
}

// SetCopier adds the library's own hook. It is called only for the copies of this node that have
// a source, chooses its sources itself, and leaves no goroutine behind. It panics after seal.
func (h *Runner) SetCopier(copier Hook) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuseIfSealed()
	h.copier = copier
}

// Include records that the module of a function is a part of the application, and no library.
// The first call also prepares the wait for goroutines. It panics after seal.
func (h *Runner) Include(function any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refuseIfSealed()
	h.application.Include(function)
	if h.watching || h.Acknowledge == nil {
		return
	}
	h.watching = true
	if err := h.application.Prepare(); err != nil {
		h.blind = fmt.Sprintf("no copy of a partition hook can complete, because %v: %s", err, blindFix)
		h.log.Error(h.blind)
	}
}

func (h *Runner) refuseIfSealed() {
	if h.sealed {
		panic("clusterkit: a partition hook is added after Start: add it before Start")
	}
}

// CopiesData reports whether the application has any hook that copies partitions.
func (h *Runner) CopiesData() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.hooks) > 0 || h.copier != nil
}

// HasPlainHooks reports whether the application has a copy hook of its own.
func (h *Runner) HasPlainHooks() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.hooks) > 0
}

// Seal is called when the node starts.
func (h *Runner) Seal() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sealed = true
	if !h.isUnchecked {
		h.releaseHooks = append(h.releaseHooks, h.heldBack...)
		h.heldBack = nil
	}
	if len(h.heldBack) > 0 {
		h.log.Warn(heldBackWarning)
	}
	if len(h.releaseHooks) > 0 {
		h.Fence.armed.Store(true)
	}
}

// Observe is called with each change of the map, in order. It does not block.
func (h *Runner) Observe(prev, next *topology.Map) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := h.newest == nil
	if h.stopped || first && !h.joined(next) {
		return
	}
	last := h.newest
	h.newest = next
	h.findReleases(last)
	all := first || prev == nil || !state.SameNodes(prev, next)
	for i := range next.Partitions {
		p := &next.Partitions[i]
		if all || prev.Partitions[i].Version != p.Version {
			h.drop(p)
			for _, j := range h.jobs[i] {
				h.cancelIfSourceLost(j)
			}
			h.find(p, prev != nil && prev.Partitions[i].Began != p.Began)
		}
	}
	h.changed.Notify()
}

// drop removes the copies that are no longer needed.
func (h *Runner) drop(p *topology.Partition) {
	for _, j := range slices.Clone(h.jobs[p.Index]) {
		if j.due(p) {
			continue
		}
		h.forget(j)
		// A hook that has acknowledged its copy before it returns may finish its work.
		if j.phase != PhaseRunning || !p.IsInSync(j.member) {
			j.end()
		}
	}
}

// find adds the copies that have to be made and are not listed yet. If the node of a
// copy is down, the copy is added when the node returns. begins is true if the
// partition starts empty with this map.
func (h *Runner) find(p *topology.Partition, begins bool) {
	for _, c := range p.Members {
		own := c.Node == h.node && c.Store == h.store
		switch inSync, initial := p.IsInSync(c), c.Incarnation == p.Began; {
		case !inSync:
			if own && initial {
				// From now on, this copy is made from another one.
				h.Cursor.complete(p.Index, p.Began)
			}
			h.enqueue(p, c, false)
		case initial && own && !h.Cursor.has(p.Index, p.Began), initial && !own && begins:
			h.enqueue(p, c, true)
		}
	}
}

func (h *Runner) enqueue(p *topology.Partition, c topology.Member, initial bool) {
	known := slices.ContainsFunc(h.jobs[p.Index], func(j *copyJob) bool { return j.member == c })
	if known || !h.newest.Present(c) {
		return
	}
	j := &copyJob{partition: p.Index, partitionID: p.ID, member: c, initial: initial, reason: p.Reason, version: h.newest.Version, phase: PhaseQueued, since: time.Now()}
	j.ctx, j.end = context.WithCancel(h.ctx)
	h.jobs[p.Index] = append(h.jobs[p.Index], j)
	h.startWork(p.Index)
}

// Stop starts no more hooks and ends the contexts of running ones. After it returns,
// nothing is acknowledged.
func (h *Runner) Stop() {
	h.mu.Lock()
	h.stopped = true
	h.mu.Unlock()
	h.cancel()
	h.acks.Wait()
}

// Wait waits for running hooks after stop, until the context ends. A hook that does not
// return cannot be stopped.
func (h *Runner) Wait(ctx context.Context) error {
	if err := h.wg.Wait(ctx); err != nil {
		return fmt.Errorf("a partition hook has not returned: %w", err)
	}
	return nil
}
