package engine

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// This file carries the requests of replicas to the control plane.

const proposalTimeout = 2 * time.Second

// proposer is the part of [clusterkit.ClusterKit] that decides about proposals.
type proposer interface {
	ProposeInSync(ctx context.Context, c control.InSyncChange) error
	Transfer(ctx context.Context, t clusterkit.TransferRequest) error
	RebuildReplica(ctx context.Context, req control.RebuildReplicaRequest) error
}

// proposalQueue sends the requests of replicas to the control plane, which combines concurrent ones. A partition
// has one request in flight. A new request replaces an unsent one of the same partition. No replica
// waits for an answer. The decision appears in the map, and until then the replica repeats its request.
type proposalQueue struct {
	cluster proposer
	self    string
	log     *slog.Logger

	mu sync.Mutex
	// next has the unsent requests. due lists those whose partitions have none in flight.
	next     map[uint32]request
	due      []uint32
	inFlight map[uint32]request
	wake     chan struct{} // one slot
}

// request is one proposal.
type request struct {
	partition uint32
	// argument is what propose sends.
	argument any
	propose  func(context.Context) error
}

// newProposalQueue returns the queue of the node with the ID self.
func newProposalQueue(cluster proposer, self string, log *slog.Logger) *proposalQueue {
	return &proposalQueue{
		cluster:  cluster,
		self:     self,
		log:      log,
		next:     map[uint32]request{},
		inFlight: map[uint32]request{},
		wake:     make(chan struct{}, 1),
	}
}

// InSync proposes a new in-sync set.
func (p *proposalQueue) InSync(part uint32, c partition.InSyncChange) {
	change := control.InSyncChange{Partition: int(part), Epoch: c.Epoch, Version: c.Version}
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
		argument:  change,
		propose:   func(ctx context.Context) error { return p.cluster.ProposeInSync(ctx, change) },
	})
}

// Transfer proposes a new primary.
func (p *proposalQueue) Transfer(part uint32, t partition.Transfer) {
	req := clusterkit.TransferRequest{Partition: int(part), Epoch: t.Epoch, From: p.self, To: t.To.Node, After: t.After}
	p.add(request{
		partition: part,
		argument:  req,
		propose:   func(ctx context.Context) error { return p.cluster.Transfer(ctx, req) },
	})
}

// RebuildReplica proposes to replace a copy.
func (p *proposalQueue) RebuildReplica(req control.RebuildReplicaRequest) {
	p.add(request{
		partition: uint32(req.Partition),
		argument:  req,
		propose:   func(ctx context.Context) error { return p.cluster.RebuildReplica(ctx, req) },
	})
}

func (p *proposalQueue) add(r request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	sent, isInFlight := p.inFlight[r.partition]
	if isInFlight && reflect.DeepEqual(sent.argument, r.argument) {
		delete(p.next, r.partition)
		return // under overload, repetitions would multiply the leader's work
	}
	_, isQueued := p.next[r.partition]
	p.next[r.partition] = r
	if !isQueued && !isInFlight {
		p.makeDue(r.partition)
	}
}

// makeDue lets Run send the next request of a partition. The caller holds p.mu.
func (p *proposalQueue) makeDue(part uint32) {
	p.due = append(p.due, part)
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// Run sends the requests until the context ends.
func (p *proposalQueue) Run(ctx context.Context) {
	var senders sync.WaitGroup
	defer senders.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		}
		p.mu.Lock()
		due := p.due
		p.due = nil
		p.mu.Unlock()
		for _, part := range due {
			senders.Go(func() { p.send(ctx, part) })
		}
	}
}

// send sends the next request of a partition.
func (p *proposalQueue) send(ctx context.Context, part uint32) {
	r := p.begin(part)
	defer p.end(part)
	call, cancel := context.WithTimeout(ctx, proposalTimeout)
	defer cancel()
	if err := r.propose(call); err != nil && ctx.Err() == nil {
		p.log.Debug("proposal", "partition", part, "err", err)
	}
}

func (p *proposalQueue) begin(part uint32) request {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.next[part]
	delete(p.next, part)
	p.inFlight[part] = r
	return r
}

func (p *proposalQueue) end(part uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.inFlight, part)
	if _, isQueued := p.next[part]; isQueued {
		p.makeDue(part)
	}
}
