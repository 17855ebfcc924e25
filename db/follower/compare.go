package follower

import (
	"context"
	"encoding/binary"
	"slices"
	"sort"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Listing describes one page of a replica.
type Listing struct {
	Extent    appdata.Extent
	Summaries []appdata.Summary
	// HasLostWrites comes from the replica's ledger, if it has one.
	HasLostWrites bool
	// Debt is the argument of [Host.Pace] after [Host.ListThrottled].
	Debt time.Duration
}

// listRequest asks a replica for a listing. If that has the checksum, the response has no summaries.
// So equal replicas exchange a few bytes for each page.
type listRequest struct {
	Partition int
	Member    topology.Member
	Page      appdata.Page
	Checksum  uint64
	// Throttled counts the page toward the replica's rate limit.
	Throttled bool
}

var listRoute = newRoute[listRequest, Listing]("/clusterkit/list")

// List returns a page of a replica on any node. It does not wait for writes in flight. expected is
// what the page probably contains, and may be empty.
func (h *Host) List(ctx context.Context, partition int, member topology.Member, page appdata.Page, expected Listing) (Listing, error) {
	return h.listExpecting(ctx, listRequest{Partition: partition, Member: member, Page: page}, expected)
}

// ListThrottled is like [Host.List], for a page that counts toward the rate limit of the replica's node.
func (h *Host) ListThrottled(ctx context.Context, partition int, member topology.Member, page appdata.Page, expected Listing) (Listing, error) {
	return h.listExpecting(ctx, listRequest{Partition: partition, Member: member, Page: page, Throttled: true}, expected)
}

func (h *Host) listExpecting(ctx context.Context, req listRequest, expected Listing) (Listing, error) {
	req.Checksum = Checksum(expected.Summaries)
	listing, err := h.listAnywhere(ctx, req)
	if listing.Extent.Items > 0 && len(listing.Summaries) == 0 {
		listing.Summaries = expected.Summaries
	}
	return listing, err
}

func (h *Host) listAnywhere(ctx context.Context, req listRequest) (Listing, error) {
	if req.Member.Node == h.ID {
		return h.list(ctx, req)
	}
	address, err := h.Address(req.Member.Node)
	if err != nil {
		return Listing{}, err
	}
	return listRoute.Call(ctx, h.Peers, address, req)
}

func (h *Host) list(ctx context.Context, req listRequest) (Listing, error) {
	p, err := h.own(req.Partition, req.Member)
	if err != nil {
		return Listing{}, err
	}
	req.Page.MaxItems = min(req.Page.MaxItems, appdata.MaxItems)
	return Detached(ctx, h, func() (Listing, error) {
		listing, err := h.ListLocal(ctx, p.ID, req.Page)
		if Checksum(listing.Summaries) == req.Checksum {
			listing.Summaries = nil
		}
		if req.Throttled {
			listing.Debt = h.Throttle.ChargeSending(listing.Extent.Bytes)
		}
		return listing, err
	})
}

// ListLocal returns a page of the storage on this node, which need not be a member of the partition.
func (h *Host) ListLocal(ctx context.Context, partitionID string, page appdata.Page) (listing Listing, err error) {
	listing.Extent, err = h.Storage.Read(ctx, partitionID, page, func(item appdata.Item) {
		listing.Summaries = append(listing.Summaries, item.Summary())
	})
	if h.Ledger != nil {
		listing.HasLostWrites = h.Ledger.HasLostWrites(partitionID)
	}
	return listing, err
}

// Checksum returns the sum of the hashes of the summaries. So the checksums of all pages add up to
// that of a replica.
func Checksum(summaries []appdata.Summary) (sum uint64) {
	var encoded []byte
	for _, s := range summaries {
		encoded = append(encoded[:0], s.Key...)
		encoded = binary.LittleEndian.AppendUint64(encoded, s.Version.Epoch)
		encoded = binary.LittleEndian.AppendUint64(encoded, s.Version.Counter)
		encoded = binary.LittleEndian.AppendUint64(encoded, s.Hash)
		sum += xxhash.Sum64(encoded)
	}
	return sum
}

// Common returns the extent that all listings of a page cover. For example, the listings "a b c" and
// "a c d" are complete only up to "c". The extent has no items at the end of the partition.
func Common(listings ...Listing) (common appdata.Extent) {
	for _, l := range listings {
		if l.Extent.Items > 0 && (common.Items == 0 || l.Extent.Last < common.Last) {
			common = l.Extent
		}
	}
	return common
}

// Within returns the summaries up to the last key of an extent.
func (l Listing) Within(extent appdata.Extent) []appdata.Summary {
	end := sort.Search(len(l.Summaries), func(i int) bool { return l.Summaries[i].Key > extent.Last })
	return l.Summaries[:end]
}

// Differing returns the sorted keys that do not have the same summary in all lists.
func Differing(lists ...[]appdata.Summary) (keys []string) {
	counts := map[appdata.Summary]int{}
	for _, list := range lists {
		for _, summary := range list {
			counts[summary]++
		}
	}
	for summary, count := range counts {
		if count < len(lists) {
			keys = append(keys, summary.Key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}
