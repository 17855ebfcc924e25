// Package health makes an unfit node give up its roles, and warns about weaknesses of the cluster.
// Packages links and degraded find the unfit nodes.
//
//   - links.go connects the monitor of the links, and degraded.go follows the verdicts.
//   - slownodes.go and diskwatch.go keep the Raft leadership away from slow nodes and from a disk that hangs.
//   - advice.go and advice_*.go have the warnings.
package health

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/controller"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Config is what the health of a node needs.
type Config struct {
	*local.Node
	Dialer   *transport.Dialer
	Ports    *transport.Ports
	Degraded *degraded.Monitor
	// Pending has the waits for Raft, which end when a failed node shuts Raft down.
	Pending *raftnode.PendingApplies
	// Distant, Managed and ReReplicationDelay are options of the node.
	Distant, Managed   bool
	ReReplicationDelay time.Duration
}

// Health makes a node give up the roles for which it is unfit.
type Health struct {
	Config
	Links      *links.Monitor
	Leadership *controller.Leadership

	degradation *degradation
}

// New returns the health of a node that is not started yet.
func New(config Config) *Health {
	h := &Health{Config: config, degradation: newDegradation()}
	h.Links = links.NewMonitor(links.Node{
		Server:  h.ServerID(),
		Process: h.Process,
		Distant: h.Distant,
		Cluster: h.membership,
		Ports:   h.portsOf,
		Connect: h.connectForPings,
		Dialer:  h.Dialer.Links,

		Degraded:           h.Degraded,
		Unresolved:         h.isUnresolved,
		ReReplicationDelay: h.ReReplicationDelay,
	})
	h.Leadership = &controller.Leadership{Links: h.Links}
	return h
}

// Start starts the goroutines. Raft must be running.
func (h *Health) Start() {
	r := h.Raft()
	ctx := h.Life.InCluster()
	h.Life.Go(func() { h.resign(r) })
	h.Life.Go(func() { h.Links.Run(ctx, h.takeRole) })
	h.Life.Go(func() { h.keepYielding(ctx, r) })
	h.Life.Go(func() { h.watchDisk(ctx, r) })
}

// CheckPrimaries returns a channel that delivers when this node may have to hand over primaries.
func (h *Health) CheckPrimaries() <-chan struct{} { return h.degradation.checkPrimaries }

// ClusterWarnings reports bad links and degraded nodes.
func (h *Health) ClusterWarnings() []string {
	return slices.Concat(h.Links.State().Warnings(), h.degradedWarnings())
}

// resign waits until this node can no longer be part of the cluster. A failed node must
// not be the Raft leader while the application has not stopped it yet.
func (h *Health) resign(r *raft.Raft) {
	<-h.Life.InCluster().Done()
	if h.Life.Running().Err() != nil {
		return
	}
	h.TransferLeadership(h.Life.Running(), r)
	if err := h.Pending.Shutdown(r).Error(); err != nil {
		h.Log.Warn("Raft did not shut down cleanly", "error", err)
	}
}

// TransferLeadership returns when another node is the Raft leader, when no other node
// can be, or when the context has ended.
func (h *Health) TransferLeadership(ctx context.Context, r *raft.Raft) {
	if errors.Is(h.Life.Err(), fault.ErrDataDir) {
		// Raft may have stopped answering: see checkedStore.GetLog in package raftnode.
		return
	}
	if err := h.Leadership.Transfer(ctx, r); err != nil {
		h.Log.Debug("cannot transfer the Raft leadership", "error", err)
	}
}
