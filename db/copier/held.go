package copier

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// The target may already hold most items: it has restarted in the middle of the copy, or has had a
// complete one before. It cannot just skip them, because it has missed the writes of the time in
// between. So it sends a digest of each item that it holds after the cursor, and the source leaves
// out the items that have one of these digests.

// digester computes the digests of items. The seed is random, so users cannot choose two values with
// the same digest.
type digester struct {
	seed uint64
	hash xxhash.Digest
	head []byte
}

func (d *digester) of(item appdata.Item) uint64 {
	d.head = appendItemHead(d.head[:0], item)
	d.hash.ResetWithSeed(d.seed)
	_, _ = d.hash.Write(d.head) // it never fails
	_, _ = d.hash.Write(item.Value)
	return d.hash.Sum64()
}

// heldItems reads the target's own items a little ahead of the cursor, each once.
type heldItems struct {
	storage     appdata.Storage
	partitionID string
	digester    digester

	// keys, versions and digests describe the items that were read and that the cursor has not passed.
	keys     []string
	versions []appdata.Version
	digests  []uint64
	// lastRead is the last page, and exhausted is set when none follows.
	lastRead  appdata.Extent
	exhausted bool
}

func newHeldItems(storage appdata.Storage, partitionID string) *heldItems {
	return &heldItems{storage: storage, partitionID: partitionID, digester: digester{seed: rand.Uint64()}}
}

// in returns the digests of the held items that the source may find in the page. They are valid
// until the next call.
func (h *heldItems) in(ctx context.Context, p appdata.Page) []uint64 {
	passed, isKey := slices.BinarySearch(h.keys, p.After)
	if isKey {
		passed++
	}
	h.keys = slices.Delete(h.keys, 0, passed)
	h.versions = slices.Delete(h.versions, 0, passed)
	h.digests = slices.Delete(h.digests, 0, passed)

	for !h.exhausted && len(h.keys) < p.MaxItems {
		own := h.lastRead.Next(p.MaxBytes)
		own.After = max(own.After, p.After)
		found, err := h.storage.Read(ctx, h.partitionID, own, func(item appdata.Item) {
			h.keys = append(h.keys, item.Key)
			h.versions = append(h.versions, item.Version)
			h.digests = append(h.digests, h.digester.of(item))
		})
		h.lastRead = found
		// Without digests the source sends everything, which may even repair what cannot be read.
		h.exhausted = err != nil || found.Items == 0
	}
	return h.digests
}

// conflictsWith reports whether the target holds the version of an item that the source has not left
// out. One of their two values is then corrupt.
func (h *heldItems) conflictsWith(item appdata.Item) bool {
	i, isHeld := slices.BinarySearch(h.keys, item.Key)
	return isHeld && item.Version.IsAssigned() && h.versions[i] == item.Version
}
