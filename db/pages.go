package db

import (
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// comparedPage is one page of two replicas. A write in flight can make them differ.
type comparedPage struct {
	local, remote follower.Listing
	// common is the part that both listings cover.
	common appdata.Extent
}

// comparePage lists a page of the replica on this node and of another one. It waits for the rate
// limits of both nodes.
func (db *DB) comparePage(ctx context.Context, own, other topology.Member, partition int, page appdata.Page) (comparedPage, error) {
	local, err := db.host.List(ctx, partition, own, page, follower.Listing{})
	if err != nil {
		return comparedPage{}, err
	}
	listing, cancel := db.untilSilent(ctx, other.Node, roundTimeout)
	remote, err := db.host.ListThrottled(listing, partition, other, page, local)
	cancel()
	if err != nil {
		return comparedPage{}, remoteError(other.Node, err)
	}
	db.host.Pace(ctx, max(local.Extent.Bytes, remote.Extent.Bytes), remote.Debt)
	return comparedPage{local: local, remote: remote, common: follower.Common(local, remote)}, ctx.Err()
}

// remoteError keeps the failure of another node's storage from counting as one of this node.
func remoteError(nodeID string, err error) error {
	if appdata.IsError(err) {
		return fmt.Errorf("compare with %s: %s", nodeID, err.Error())
	}
	return err
}

func (c comparedPage) differing() []string {
	return follower.Differing(c.local.Within(c.common), c.remote.Within(c.common))
}

// differingValues is like differing, but a tombstone equals an absent key. Each node purges its
// tombstones in its own time.
func (c comparedPage) differingValues() []string {
	values := func(listing follower.Listing) []appdata.Summary {
		return slices.DeleteFunc(slices.Clone(listing.Within(c.common)), func(s appdata.Summary) bool { return s.Deleted })
	}
	return follower.Differing(values(c.local), values(c.remote))
}
