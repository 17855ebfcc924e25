package data

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/ledger"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replication"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// A node has no witnesses at its first start after an upgrade or a fork. It can still notice the most
// common loss: its storage is blank, although another replica has a value and no key was ever deleted.

// blankReplicas returns the IDs of the partitions of this node after such a loss, and otherwise nil.
func (c *storageCheck) blankReplicas(ctx context.Context) []string {
	if c.d.Dir.Identity().Starts <= 1 || c.ledger.HasHistory() || !c.awaitLeader(ctx) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, replica.StallTime)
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
	isBehind := len(c.behindPeers(ctx, positions)) > 0 || c.olderPeerHasItems(ctx, m, partitionIDs)
	if !isBehind || replication.HasDeletions(c.d.Map()) {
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
	listing, err := replica.Detached(ctx, c.host, func() (replica.Listing, error) {
		return c.host.ListLocal(ctx, partitionID, firstItem)
	})
	return err == nil && listing.Extent.Items == 0
}

var firstItem = appdata.Page{MaxItems: 1, MaxBytes: appdata.BatchBytes}

// olderPeerHasItems asks the running nodes whose release serves no evidence.
func (c *storageCheck) olderPeerHasItems(ctx context.Context, m *topology.Map, partitionIDs []string) bool {
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	for _, p := range m.Partitions {
		hasItems := func(member topology.Member) bool {
			if member.Node == c.host.ID || !m.Present(member) || m.Node(member.Node).Protocol >= protocol.EligibleReplicas {
				return false
			}
			listing, err := c.host.List(ctx, p.Index, member, firstItem, replica.Listing{})
			return err == nil && listing.Extent.Items > 0
		}
		if slices.Contains(partitionIDs, p.ID) && slices.ContainsFunc(p.Members, hasItems) {
			return true
		}
	}
	return false
}
