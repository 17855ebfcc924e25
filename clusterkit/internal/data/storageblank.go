package data

import (
	"context"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/ledger"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// A node has no witnesses at its first start after an upgrade or a fork. It can still notice the most
// common loss: its storage is blank, although another replica has a value and no key was ever deleted.

// blankReplicas returns the IDs of the partitions of this node after such a loss, and otherwise nil.
func (c *storageCheck) blankReplicas(ctx context.Context) []string {
	if c.d.Dir.Identity().Starts <= 1 || c.ledger.HasHistory() || !c.awaitLeader(ctx) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime)
	defer cancel()
	m := c.replayedMap(ctx)
	if m == nil {
		return nil
	}
	var partitionIDs []string
	positions := ledger.Positions{}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		own, ok := state.CopyOn(p, c.host.ID, c.host.Store)
		if !ok || !p.IsInSync(own) && !state.IsEligible(p, own) {
			continue
		}
		if !c.isEmpty(ctx, p.ID) {
			return nil
		}
		partitionIDs = append(partitionIDs, p.ID)
		positions[p.ID] = appdata.Version{}
	}
	if len(c.behindPeers(ctx, positions)) == 0 || db.HasDeletions(c.d.Map()) {
		return nil
	}
	return partitionIDs
}

// replayedMap returns the map once Raft has applied its log, or nil if the context ends first.
func (c *storageCheck) replayedMap(ctx context.Context) *topology.Map {
	r := c.d.Raft()
	last := r.LastIndex()
	for {
		// Raft counts an entry as applied once it is queued, so the pause follows the test.
		isApplied := r.AppliedIndex() >= min(last, r.LastIndex()) && r.Stats()["fsm_pending"] == "0"
		if sleep.For(ctx, wait.MinRetry) != nil {
			return nil
		}
		if isApplied {
			return c.d.Map()
		}
	}
}

func (c *storageCheck) isEmpty(ctx context.Context, partitionID string) bool {
	listing, err := follower.Detached(ctx, c.host, func() (follower.Listing, error) {
		return c.host.ListLocal(ctx, partitionID, firstItem)
	})
	return err == nil && listing.Extent.Items == 0
}

var firstItem = appdata.Page{MaxItems: 1, MaxBytes: appdata.BatchBytes}
