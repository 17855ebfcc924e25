package storetest

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

// hooks calls the partition hook of one process, like the control plane. There
// is one call for each copy on the node that is not in sync. It ends when the
// copy is in sync or no longer wanted.
type hooks struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func (k *hooks) run(h *Handle, hook func(context.Context, clusterkit.PartitionChange) error) {
	ctx, cancel := context.WithCancel(context.Background())
	k.cancel = cancel
	k.wg.Go(func() {
		running := map[copyOf]*call{}
		for m := range h.Watch(ctx) {
			k.follow(ctx, h, m, running, hook)
		}
	})
}

// copyOf identifies a copy of a partition. call is a running hook call for it.
type copyOf struct {
	partition int
	member    clusterkit.Member
}

type call struct {
	cancel context.CancelFunc
	done   chan struct{}
}

func (k *hooks) follow(ctx context.Context, h *Handle, m *clusterkit.Map, running map[copyOf]*call, hook func(context.Context, clusterkit.PartitionChange) error) {
	if self := m.Node(h.id); self == nil || self.Incarnation < h.Session.Load() {
		return // an old map
	}
	for of, c := range running {
		p := &m.Partitions[of.partition]
		if !p.IsMember(of.member) {
			c.cancel()
		}
		if !p.IsMember(of.member) || p.IsInSync(of.member) {
			<-c.done
			c.cancel()
			delete(running, of)
		}
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, member := range p.Members {
			source := m.Node(p.Primary)
			if member.Node != h.id || p.IsInSync(member) || running[copyOf{i, member}] != nil || source == nil {
				continue
			}
			call := &call{done: make(chan struct{})}
			callCtx, cancel := context.WithCancel(ctx)
			call.cancel = cancel
			running[copyOf{i, member}] = call
			change := clusterkit.PartitionChange{
				PartitionID: p.ID, Index: i, Reason: "test", CopyFrom: source, CopyTo: *m.Node(h.id), Member: member, Attempt: 1,
			}
			k.wg.Go(func() {
				defer close(call.done)
				_ = hook(callCtx, change)
			})
		}
	}
}

func (k *hooks) stop() {
	k.cancel()
	k.wg.Wait()
}
