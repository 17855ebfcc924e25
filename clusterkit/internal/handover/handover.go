// Package handover runs the application's work on a primary, and ends it when the primary hands its role
// over. The successor is the planned primary of the partition, or a replica on a healthier node.
package handover

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// EndedEpochs contains, by partition, the last epoch in which this node has permanently
// stopped being the primary. It is immutable.
type EndedEpochs []uint64

// Has reports whether the node has given up the epoch of p.
func (e EndedEpochs) Has(p *topology.Partition) bool { return e.of(p.Index) >= p.Epoch }

func (e EndedEpochs) of(partition int) uint64 {
	if partition < 0 || partition >= len(e) {
		return 0
	}
	return e[partition]
}

// With returns a copy in which the partition has ended this epoch too.
func (e EndedEpochs) With(partition int, epoch uint64) EndedEpochs {
	next := make(EndedEpochs, max(len(e), partition+1))
	copy(next, e)
	next[partition] = max(next[partition], epoch)
	return next
}

// DueTransfer returns the transfer of the partition to its planned primary, and whether
// it is due: this node is the primary, and the planned one is ready.
func DueTransfer(m *topology.Map, p *topology.Partition, nodeID string, set degraded.Set) (state.TransferRequest, bool) {
	wanted := set.PlannedPrimary(m, p)
	if m.Paused || p.Primary != nodeID || wanted == "" || wanted == nodeID {
		return state.TransferRequest{}, false
	}
	if n := m.Node(wanted); n == nil || n.Stopping {
		return state.TransferRequest{}, false
	}
	c, ok := m.CurrentMember(p, wanted)
	return state.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: nodeID, To: wanted}, ok && p.IsInSync(c) && m.Present(c)
}

// Handover moves primaries to their planned nodes, in applications without
// ManagedReplication. This node first stops being the primary permanently, and then
// asks for the transfer. So there are never two primaries.
type Handover struct {
	NodeID string
	// Transfer gives up the epoch before it asks for the transfer.
	Transfer func(ctx context.Context, req state.TransferRequest) error
	Degraded *degraded.Monitor
	Log      *slog.Logger
	ended    atomic.Pointer[EndedEpochs]
	mu       sync.Mutex
}

// HandedOver reports whether this node has given up this epoch.
func (h *Handover) HandedOver(p *topology.Partition) bool {
	ended := h.ended.Load()
	return ended != nil && ended.Has(p)
}

// GiveUp records that this node will never again be the primary of this epoch.
func (h *Handover) GiveUp(partition int, epoch uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var ended EndedEpochs
	if e := h.ended.Load(); e != nil {
		ended = *e
	}
	ended = ended.With(partition, epoch)
	h.ended.Store(&ended)
}

// concurrentReliefs is the number of partitions that a degraded node hands over at a time. Each
// handover waits for Raft, and such a node may be slow at every step.
const concurrentReliefs = 64

// batchedTransfers is the number of planned handovers at a time, if they can share a Raft entry.
const batchedTransfers = 256

// Run handles each map until the channel is closed. verdicts is signalled when the set of degraded nodes
// has changed, and periodically while it has this node.
//
// A new map starts no relief. A node that does not know the verdict yet hands the partition back at
// once, so the two would exchange it as fast as Raft can commit.
func (h *Handover) Run(ctx context.Context, changes <-chan *topology.Map, verdicts <-chan struct{}) {
	var m *topology.Map
	for {
		select {
		case next, ok := <-changes:
			if !ok {
				return
			}
			m = next
		case <-verdicts:
			if m == nil {
				continue
			}
			h.relieve(ctx, m)
		}
		h.balance(ctx, m)
	}
}

// balance hands partitions to their planned primaries.
func (h *Handover) balance(ctx context.Context, m *topology.Map) {
	var transfers errgroup.Group
	transfers.SetLimit(batchedTransfers)
	for i := range m.Partitions {
		if req, due := DueTransfer(m, &m.Partitions[i], h.NodeID, h.Degraded.Set()); due && ctx.Err() == nil {
			transfers.Go(func() error {
				h.hand(ctx, req)
				return nil
			})
		}
	}
	_ = transfers.Wait() // hand has no error
}

// relieve hands over the partitions that this node must not lead, because it is degraded.
func (h *Handover) relieve(ctx context.Context, m *topology.Map) {
	set := h.Degraded.Set()
	if !set.Has(h.NodeID) {
		return
	}
	var transfers errgroup.Group
	transfers.SetLimit(concurrentReliefs)
	leads := degraded.CountPrimaries(m)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if p.Primary != h.NodeID || set.MayLead(m, p, h.NodeID) {
			continue
		}
		candidates := slices.DeleteFunc(slices.Clone(p.InSync), func(c topology.Member) bool { return !degraded.Stays(m, c) })
		to := set.Successor(candidates, leads).Node
		leads[to]++
		transfers.Go(func() error {
			h.hand(ctx, state.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: h.NodeID, To: to})
			return nil
		})
	}
	_ = transfers.Wait() // hand has no error
}

// hand repeats the transfer until the epoch has ended, because this node cannot become
// the primary of the same epoch again.
func (h *Handover) hand(ctx context.Context, req state.TransferRequest) {
	for ctx.Err() == nil {
		err := h.Transfer(ctx, req)
		if err == nil || errors.Is(err, fault.ErrStale) {
			return
		}
		h.Log.Debug("cannot hand over the partition yet, retrying", "partition", req.Partition, "error", err)
		_ = sleep.For(ctx, wait.MinRetry)
	}
}
