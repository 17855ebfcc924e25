package follower

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// listTimeout limits the wait for one page of a replica.
const listTimeout = 30 * time.Second

// Surplus is an item that another replica neither has nor has overwritten.
type Surplus struct {
	appdata.Summary
	// Other is the version of the key on that replica, or zero.
	Other appdata.Version
	// Outvoted is set if more replicas have the other item than this one.
	Outvoted bool
}

// IsSurplus reports whether other neither equals nor supersedes an item of the same key.
func IsSurplus(item, other appdata.Summary) bool {
	isDeletedOnBoth := item.Deleted && other.Deleted
	return item != other && !other.Version.After(item.Version) && !isDeletedOnBoth
}

// SurplusOver returns the items of a listed page that a member lacks.
func (h *Host) SurplusOver(ctx context.Context, partition int, member topology.Member, page appdata.Page, listed Listing) (surplus []Surplus, err error) {
	for rest := listed.Summaries; len(rest) > 0; {
		other, err := h.listInTime(ctx, partition, member, page, listed)
		if err != nil {
			return nil, err
		}
		covered := rest
		if other.Extent.Items > 0 {
			covered = Listing{Summaries: rest}.Within(other.Extent)
		}
		surplus = append(surplus, surplusOf(covered, other.Summaries)...)
		rest = rest[len(covered):]
		page = other.Extent.Next(appdata.BatchBytes)
	}
	return surplus, nil
}

// surplusOf compares two lists that cover the same range of keys.
func surplusOf(items, others []appdata.Summary) (surplus []Surplus) {
	byKey := make(map[string]appdata.Summary, len(others))
	for _, other := range others {
		byKey[other.Key] = other
	}
	for _, item := range items {
		other, exists := byKey[item.Key]
		if !exists {
			other = appdata.Absent(item.Key).Summary()
		}
		if IsSurplus(item, other) {
			surplus = append(surplus, Surplus{Summary: item, Other: other.Version})
		}
	}
	return surplus
}

// IsBestOfLost reports whether all the members have lost writes, and own has every item that is left
// on them. It returns false if one of them fails to respond.
func (h *Host) IsBestOfLost(ctx context.Context, partition int, own topology.Member, members []topology.Member) bool {
	for _, member := range members {
		if member != own && !h.supersedesLost(ctx, partition, own, member) {
			return false
		}
	}
	return true
}

func (h *Host) supersedesLost(ctx context.Context, partition int, own, other topology.Member) bool {
	page := appdata.Extent{}.Next(appdata.BatchBytes)
	for {
		listed, err := h.listInTime(ctx, partition, other, page, Listing{})
		if err != nil || !listed.HasLostWrites {
			return false
		}
		if listed.Extent.Items == 0 {
			return true
		}
		surplus, err := h.SurplusOver(ctx, partition, own, page, listed)
		if err != nil || len(surplus) > 0 {
			return false
		}
		page = listed.Extent.Next(appdata.BatchBytes)
	}
}

func (h *Host) listInTime(ctx context.Context, partition int, member topology.Member, page appdata.Page, expected Listing) (Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	listing, err := h.List(ctx, partition, member, page, expected)
	if err != nil {
		return Listing{}, fmt.Errorf("compare with %s: %w", member.Node, err)
	}
	return listing, nil
}
