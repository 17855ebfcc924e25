package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

const (
	// bootstrapTimeout limits the wait for the first assignment of a new cluster.
	bootstrapTimeout = 30 * time.Second
	// startTimeout limits the wait of Start for a cluster whose nodes answer. It covers the
	// vote gate, an election, and the expiry of the sessions from before a restart.
	startTimeout = 10 * time.Second
	// startGrace is how long Start waits for nodes that do not answer. They may be starting
	// too, or the caller may start them only when Start has returned.
	startGrace = 2 * time.Second
)

// Run starts a node, and stops it when the context ends, even during the start, or when the node can no
// longer be part of the cluster.
func Run(ctx context.Context, ck *Plane) error {
	if ctx.Err() != nil { // an aborted start interrupts only waits, so it could still create a cluster
		return ck.Stop()
	}
	keepStarting := context.AfterFunc(ctx, ck.life.AbortStart)
	err := ck.StartInBackground()
	if !keepStarting() && err != nil {
		return ck.Stop()
	}
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-ck.Done():
	}
	reason := ck.Err()
	if errors.Is(reason, fault.ErrLeft) || errors.Is(reason, fault.ErrStopped) {
		reason = nil
	}
	return errors.Join(reason, ck.Stop())
}

// RunCompanion makes [Options.Companion] possible.
func RunCompanion() { companion.Main() }

// Start starts the node and waits until lookups work: the node holds its lease, and every partition has
// a primary.
func (ck *Plane) Start() error {
	if err := ck.StartInBackground(); err != nil {
		return err
	}
	return ck.awaitCluster()
}

// StartInBackground is like [Plane.Start], but a node that joins a cluster or returns to one does not
// wait until lookups work.
func (ck *Plane) StartInBackground() error {
	bootstrapped, err := ck.start()
	if err != nil {
		return err
	}
	ck.membership.LeadIfAlone()
	if !bootstrapped {
		return nil
	}
	if err := ck.awaitRole(); err != nil {
		return errors.Join(err, ck.Stop())
	}
	return nil
}

func (ck *Plane) start() (bootstrapped bool, err error) {
	err = ck.life.Start(func() error {
		ck.hooks.Seal()
		ck.events.start(ck.life.Running())
		var err error
		if bootstrapped, err = ck.run(); err != nil {
			return errors.Join(err, ck.tearDown(context.Background()))
		}
		return nil
	})
	return bootstrapped, err
}

// run starts the parts in the order of their dependencies.
func (ck *Plane) run() (bootstrapped bool, err error) {
	node := ck.node
	if err := ck.ports.Listen(ck.opts.RaftAddr, ck.opts.HTTPAddr, ck.membership); err != nil {
		return false, err
	}
	if err := ck.membership.Convert(); err != nil {
		return false, err
	}
	raftLog := raftnode.NewLogger(node.Log, slog.LevelWarn)
	if node.RaftStore, err = raftnode.OpenStore(node.Dir.RaftDir(), ck.membership.Fail, raftLog); err != nil {
		return false, err
	}
	empty, err := node.RaftStore.Empty()
	if err != nil {
		return false, err
	}
	// Raft blocks on this channel; the buffer only eases its shutdown.
	notify := make(chan bool, 8)
	node.AddressBook.Self, node.AddressBook.Remembered = ck.ports.Streams.PeerAddr(), node.Addresses.Load()
	// Other nodes that look for a cluster or a twin can already ask this node.
	ck.ports.Serve(ck.controlHandler(), ck.Handler())
	if err := ck.membership.ListenForCalls(); err != nil {
		return false, err
	}
	if !empty {
		if err := ck.membership.RefuseTwin(); err != nil {
			return false, err
		}
	}
	raftTransport := ck.ports.StartTransport(ck.membership.VoteGate, raftnode.NewLogger(node.Log, slog.LevelDebug))
	r, err := node.RaftStore.StartRaft(node.ServerID(), node.State, raftTransport, notify, raftLog)
	if err != nil {
		return false, err
	}
	node.AddressBook.Raft.Store(r)
	if err := ck.data.StartStorageCheck(); err != nil {
		return false, err
	}
	if err := node.Dir.Update(func(id *datadir.Identity) { id.Starts++ }); err != nil {
		return false, err
	}
	if empty {
		if bootstrapped, err = ck.membership.BootstrapOrJoin(); err != nil {
			return false, err
		}
	}
	ck.startGoroutines(notify)
	// A node that was accepted but did not register in time was removed again, and has
	// to join again.
	if id := node.Dir.Identity(); !id.Founder && (empty || id.Incarnation == 0) {
		ck.life.Go(ck.membership.Join)
	}
	return bootstrapped, nil
}

// controlHandler handles the requests of other nodes on the Raft port.
func (ck *Plane) controlHandler() http.Handler {
	mux := http.NewServeMux()
	ck.controller.Handle(mux)
	ck.membership.Handle(mux)
	ck.companion.Handle(mux)
	ck.data.Handle(mux)
	mux.Handle("POST "+links.Path, ck.health.Links)
	return mux
}

// startGoroutines starts what runs until the node stops. Raft sends its changes of leadership to notify.
func (ck *Plane) startGoroutines(notify <-chan bool) {
	node, life, running := ck.node, ck.life, ck.life.Running()
	ck.proposer.Pending.Run(func() { ck.controller.Run(life.InCluster(), notify) })
	ck.health.Start()
	ck.membership.Start()
	life.Go(func() { ck.hooks.Cursor.Run(running) })
	life.Go(func() { ck.dialer.KeepNames(ck.opts.RaftAddr, ck.opts.HTTPAddr) })
	node.Session.Start(life.InCluster(), ck.membership.Fail)
	ck.data.Start()
	if ck.certificates != nil {
		life.Go(func() { ck.certificates.Run(running) })
	}
	if ck.opts.Companion {
		life.Go(ck.companion.Run)
	}
	for _, tasks := range []*handover.Tasks{ck.terms, ck.jobs} {
		if tasks.Seal() {
			life.Go(func() { tasks.Run(node, ck.IsPrimary) })
		}
	}
	if !ck.opts.ManagedReplication {
		changes := node.Watch(running)
		life.Go(func() { ck.handover.Run(running, changes, ck.health.CheckPrimaries()) })
	}
}

// Ready waits until this node has joined the cluster and holds its lease.
func (ck *Plane) Ready(ctx context.Context) error {
	if ck.data.HasDB() && !ck.opts.ExternalHTTP {
		return ck.life.Await(ctx, func() bool { return ck.HoldsLease() && ck.data.MissingReplicas(ck.Map()) == 0 })
	}
	return ck.life.Await(ctx, ck.HoldsLease)
}

// awaitLookups waits until this node holds its lease and every partition has a primary. It
// returns false if the time is up or the node ends first.
func (ck *Plane) awaitLookups(timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ck.life.Starting(), timeout)
	defer cancel()
	return ck.life.Await(ctx, func() bool {
		m := ck.Map()
		return ck.node.MayAct(m) && !slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool {
			return p.Primary == "" || p.Primary == ck.opts.NodeID && ck.fence.Blocks(&p)
		})
	}) == nil
}

// awaitRole waits for the cluster that this node has just created. That needs no other
// node, so a timeout is an error.
func (ck *Plane) awaitRole() error {
	switch {
	case ck.awaitLookups(bootstrapTimeout):
		return nil
	case ck.life.Starting().Err() != nil:
		return fault.ErrStopped
	case ck.Err() != nil:
		return ck.Err()
	default:
		return fmt.Errorf("bootstrap: the partitions were not assigned within %s", bootstrapTimeout)
	}
}

// awaitCluster waits until lookups work, for as long as that can be expected. Its only
// error is ErrStopped.
func (ck *Plane) awaitCluster() error {
	deadline := time.Now().Add(startTimeout)
	for !ck.awaitLookups(min(startGrace, time.Until(deadline))) {
		switch {
		case ck.life.IsStopping():
			return fault.ErrStopped
		case ck.Err() != nil:
			return nil //nolint:nilerr // Done reports a refusal, however early it comes
		case !time.Now().Before(deadline) || !ck.membership.NeededNodesAnswer():
			ck.node.Log.Warn("the cluster is not ready, continuing in the background: check that the other nodes run", "holds_lease", ck.HoldsLease())
			return nil
		}
	}
	return nil
}
