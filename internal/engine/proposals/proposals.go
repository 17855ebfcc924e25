// Package proposals carries the requests of replicas to the control plane.
package proposals

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

const (
	proposalTimeout = 2 * time.Second
	// Workers is the number of goroutines that call [Queue.Run]. It limits the concurrent proposals.
	Workers = 64
	// maxUnbatched limits the concurrent proposals that need a Raft entry each. Every entry costs all
	// nodes a pass over the map.
	maxUnbatched = 8
)

// ControlPlane is the part of [clusterkit.ClusterKit] that decides about proposals.
type ControlPlane interface {
	Map() *clusterkit.Map
	ProposeInSync(ctx context.Context, c clusterkit.InSyncChange) error
	Transfer(ctx context.Context, t clusterkit.TransferRequest) error
	RebuildReplica(ctx context.Context, req clusterkit.RebuildReplicaRequest) error
}

// Queue sends the requests of replicas to the control plane. A new request
// replaces an unsent one of the same partition. No replica waits for an answer.
// The decision appears in the map, and until then the replica repeats its
// request.
type Queue struct {
	cluster ControlPlane
	self    string
	log     *slog.Logger
	// unbatched has one element for each unbatched proposal in flight.
	unbatched chan struct{}

	mu    sync.Mutex
	next  map[uint32]request
	order []uint32
	wake  chan struct{} // one slot
}

// request is one proposal.
type request struct {
	partition uint32
	propose   func(context.Context) error
	// batched is set if the leader commits concurrent proposals of this kind as one entry.
	batched bool
}

// NewQueue returns the queue of the node with the ID self.
func NewQueue(cluster ControlPlane, self string, log *slog.Logger) *Queue {
	return &Queue{
		cluster:   cluster,
		self:      self,
		log:       log,
		unbatched: make(chan struct{}, maxUnbatched),
		next:      map[uint32]request{},
		wake:      make(chan struct{}, 1),
	}
}

// InSync proposes a new in-sync set.
func (p *Queue) InSync(part uint32, c partition.InSyncChange) {
	change := clusterkit.InSyncChange{Partition: int(part), Epoch: c.Epoch, Version: c.Version}
	for _, m := range c.InSync {
		change.InSync = append(change.InSync, clusterkit.Member(m))
	}
	if b := c.Branch; b != nil {
		change.Branch = &clusterkit.Branch{LastEpoch: b.Last.Epoch, LastLSN: b.Last.LSN, Unconfirmed: b.Unconfirmed}
		for _, m := range b.Compared {
			change.Branch.Compared = append(change.Branch.Compared, clusterkit.Member(m))
		}
	}
	p.add(request{
		partition: part,
		propose:   func(ctx context.Context) error { return p.cluster.ProposeInSync(ctx, change) },
		batched:   p.cluster.Map().Protocol >= protocol.InSyncBatches,
	})
}

// Transfer proposes a new primary.
func (p *Queue) Transfer(part uint32, t partition.Transfer) {
	req := clusterkit.TransferRequest{Partition: int(part), Epoch: t.Epoch, From: p.self, To: t.To.Node, After: t.After}
	p.add(request{
		partition: part,
		propose:   func(ctx context.Context) error { return p.cluster.Transfer(ctx, req) },
	})
}

// RebuildReplica proposes to replace a copy.
func (p *Queue) RebuildReplica(req clusterkit.RebuildReplicaRequest) {
	p.add(request{
		partition: uint32(req.Partition),
		propose:   func(ctx context.Context) error { return p.cluster.RebuildReplica(ctx, req) },
	})
}

func (p *Queue) add(r request) {
	p.mu.Lock()
	if _, queued := p.next[r.partition]; !queued {
		p.order = append(p.order, r.partition)
	}
	p.next[r.partition] = r
	p.mu.Unlock()
	p.wakeWorker()
}

func (p *Queue) take() (r request, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.order) == 0 {
		return request{}, false
	}
	part := p.order[0]
	p.order = p.order[1:]
	r = p.next[part]
	delete(p.next, part)
	if len(p.order) > 0 {
		p.wakeWorker()
	}
	return r, true
}

// Run is one worker. It returns when the context ends.
func (p *Queue) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		if r, found := p.take(); found {
			p.send(ctx, r)
		}
	}
}

func (p *Queue) send(ctx context.Context, r request) {
	if !r.batched {
		select {
		case <-ctx.Done():
			return
		case p.unbatched <- struct{}{}:
			defer func() { <-p.unbatched }()
		}
	}
	call, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	if err := r.propose(call); err != nil && ctx.Err() == nil {
		p.log.Debug("proposal", "partition", r.partition, "err", err)
	}
}

func (p *Queue) wakeWorker() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}
