package data

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// All replicas of a partition fail their check if the storage expires items, or if all databases were
// restored from a backup. No intact replica is left to wait for, so the best one continues.

const (
	// waiverInterval is the shortest pause between two comparisons of the replicas.
	waiverInterval = time.Second
	// waiverRest is how many times longer the node pauses than it has compared.
	waiverRest = 8
)

// keepWaiving runs until the context ends, or no suspect is left after the registration.
func (c *storageCheck) keepWaiving(ctx context.Context) {
	pause := waiverInterval
	for sleep.For(ctx, pause) == nil && (!c.d.Registered() || c.hasSuspects()) {
		began := time.Now()
		if m := c.d.Map(); m != nil && c.d.Joined(m) {
			for i := range m.Partitions {
				c.waiveIfBest(ctx, m, &m.Partitions[i])
			}
		}
		pause = waiverInterval + waiverRest*time.Since(began)
	}
}

func (c *storageCheck) waiveIfBest(ctx context.Context, m *topology.Map, p *topology.Partition) {
	own, _ := state.CopyOn(p, c.host.ID, c.host.Store)
	if p.Primary != "" || !state.IsSuspect(p, own) {
		return
	}
	if !state.HasCompleteReplica(m, p) {
		c.ledger.Trust(p.ID)
	}
	members, areAllUp := state.StoredMembers(m, p)
	if c.ledger.HasLostWrites(p.ID) && areAllUp && c.host.IsBestOfLost(ctx, p.Index, own, members) {
		c.ledger.Waive(p.ID)
	}
}
