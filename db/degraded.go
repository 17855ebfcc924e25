package db

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// This file has the primary's side of package degraded. It times the replicas, evicts those that the
// partition can spare, and keeps them from catching up.

const (
	// smallWrite is a size whose transfer takes no noticeable time.
	smallWrite = 64 << 10
	// troubleLasts is how long a partition spares no replica after a round has failed.
	troubleLasts = 5 * time.Second
)

// ack is the response of an in-sync replica to a write.
type ack struct {
	node string
	took time.Duration
}

// recordAcks compares the replicas of a round that has ended. One that never responded counts with the
// time that the round has waited for it.
func (r *round) recordAcks() {
	if r.req.Op != follower.OpStore {
		return
	}
	for _, member := range r.before.InSync {
		if r.waited >= follower.StallTime && r.errs[member] == nil && !r.succeeded(member) {
			r.acks = append(r.acks, ack{node: member.Node, took: r.waited})
		}
	}
	for _, a := range r.acks {
		r.recordAck(a)
	}
}

// recordAck compares a replica with the fastest other follower. Without one, it takes the primary's own
// replica, which needs no network.
func (r *round) recordAck(a ack) {
	follower := slices.IndexFunc(r.acks, func(other ack) bool { return other.node != a.node && other.node != r.host.ID })
	local := slices.IndexFunc(r.acks, func(other ack) bool { return other.node == r.host.ID })
	switch {
	case follower >= 0:
		r.cluster.Degraded.RecordAck(a.node, a.took, min(a.took, r.acks[follower].took))
	case local >= 0 && a.node != r.host.ID && appdata.SizeOf(r.req.Items) <= smallWrite:
		r.cluster.Degraded.RecordLoneAck(a.node, a.took, r.acks[local].took)
	}
}

// spared returns the degraded nodes that the partition does without. It has none while its rounds fail,
// because the replicas that count as healthy may be the cause.
func (t *term) spared(m *topology.Map, p *topology.Partition) []string {
	spared := t.cluster.Degraded.Set().SparedByDB(m, p)
	if len(spared) == 0 || time.Since(t.failedAt) < troubleLasts {
		return nil
	}
	return slices.DeleteFunc(spared, func(node string) bool { return t.mayCatchUpOnce(m, node) })
}

// evictSpared evicts a degraded replica as soon as a write waits for no other one. It reports whether
// it has tried that. A partition without writes keeps its degraded replicas in sync.
func (r *round) evictSpared(ctx context.Context, m *topology.Map, p *topology.Partition, missing []topology.Member) bool {
	spared := r.spared(m, p)
	if len(spared) == 0 || r.req.Op != follower.OpStore || r.countStored(p) < degraded.KeptByDB(m) {
		return false
	}
	for _, member := range missing {
		if !slices.Contains(spared, member.Node) {
			return false
		}
	}
	for _, member := range missing {
		if member.Node == r.host.ID || state.IsLastToStay(m, p, member) || !r.hasDB(m, member.Node) {
			continue
		}
		r.suspend(member, errDegraded(r.cluster.Degraded.Set()[member.Node]))
		_ = r.host.Spare(ctx, r.partition, member) // otherwise the round waits for the replica as usual
		return true
	}
	return false
}

// countStored returns the number of in-sync replicas that have executed the request.
func (r *round) countStored(p *topology.Partition) (count int) {
	for _, member := range p.InSync {
		if r.succeeded(member) {
			count++
		}
	}
	return count
}

// holdBack returns an error while a learner must not catch up, because writes would wait for it again.
func (t *term) holdBack(m *topology.Map, p *topology.Partition, learner topology.Member) error {
	if p.IsInSync(learner) || !slices.Contains(t.spared(m, p), learner.Node) {
		return nil
	}
	return errDegraded(t.cluster.Degraded.Set()[learner.Node])
}

func errDegraded(v degraded.Verdict) error {
	return fmt.Errorf("%s is degraded, and the partition has enough other replicas: %s", v.Node, v.Detail)
}
