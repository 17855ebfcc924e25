// Package keyspace serves the Redis commands that ask about the whole cluster. It lists and counts the
// keys for SCAN, KEYS, DBSIZE, RANDOMKEY and FLUSHALL, and the in-sync replicas for WAIT. Each partition
// is read at its own instant.
package keyspace

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
)

// One call of [Keyspace.Scan] stops after about maxScanKeys keys or maxScanBytes bytes of keys,
// whatever its count. Empty pages also take time, so it reads at most as many pages as its
// count, or minScanPages if that is more.
const (
	maxScanKeys  = 100_000
	maxScanBytes = 4 << 20
	minScanPages = 256
)

// KeyOverhead is about the memory that a listed key takes beyond its name, in its page and in a reply.
const KeyOverhead = 128

// PageMemory is the most memory that one page of [Keyspace.Each] takes.
const PageMemory = kvwire.MaxScanBytes + api.MaxScanItems*KeyOverhead

// ScanMemory returns the most memory that the keys from one call of [Keyspace.Scan] take.
func ScanMemory(count int) int {
	count = min(count, maxScanKeys)
	return min(count*api.MaxKeyBytes, maxScanBytes+kvwire.MaxScanBytes) + count*KeyOverhead
}

// randomAmong is the number of keys among which [Keyspace.Random] chooses.
const randomAmong = 100

// View selects the keys that a client sees.
type View struct {
	// Local selects only the partitions whose primary is this node.
	Local bool
	// Database is the selected one. [Keyspace.Each] also takes [kvwire.AllDatabases].
	Database int
	// Prefixes are the user's rights. Without any, the user sees all keys.
	Prefixes []string
	// Type, if set, selects the keys of one type, by the name that TYPE returns. [Keyspace.Count] ignores it.
	Type string
	// Timeout limits each request to the store. Default [engine.RouteTimeout].
	Timeout time.Duration
}

// hasType reports whether the view includes the type of an item.
func (v View) hasType(item api.ScanItem) bool {
	return v.Type == "" || v.Type == cmp.Or(item.Type, valuetype.String.String())
}

func (v View) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, cmp.Or(v.Timeout, engine.RouteTimeout))
}

// Store reads pages of keys from any partition.
type Store interface {
	Scan(ctx context.Context, query scan.Query) (api.ScanAnswer, error)
}

// Keyspace serves one node. Its methods may be called concurrently, and return errors of
// package api. An empty or nil pattern matches no key.
type Keyspace struct {
	feature.Base

	core    *core.Core
	store   Store
	cursors cursors
	// counts has the counts of each database: for the whole cluster, and for this node's partitions.
	counts, localCounts [api.Databases]feature.SharedRead[int64]
}

// New returns the keyspace of a node. Other nodes must reach its [Keyspace.PeerRoutes].
func New(c *core.Core, store Store) *Keyspace {
	return &Keyspace{core: c, store: store}
}

// Scan reads about count keys, and returns those that match the pattern. A scan begins with
// the cursor 0, and is complete when next is 0. It returns every key that exists all the time
// at least once. Cursors are below 2^53, and work on every node. If no node remembers a
// cursor, the scan repeats the partition that it was in.
func (k *Keyspace) Scan(ctx context.Context, v View, cursor uint64, pattern []byte, count int) (keys [][]byte, next uint64, err error) {
	w, err := k.walk(v, pattern)
	if err != nil {
		return nil, 0, err
	}
	k.resume(ctx, w, cursor)
	count = min(max(count, 1), maxScanKeys)
	pagesLeft := max(count, minScanPages)
	for w.more() {
		if pagesLeft == 0 || w.keys >= count || w.bytes >= maxScanBytes {
			return keys, k.suspend(w), nil
		}
		page, err := w.page(ctx, min(count-w.keys, api.MaxScanItems))
		if err != nil {
			return nil, 0, err
		}
		keys = slices.Grow(keys, len(page))
		for _, item := range page {
			keys = append(keys, item.Key)
		}
		pagesLeft--
	}
	return keys, 0, nil
}

// Each calls f with all keys that match the pattern, each once, until f returns an error.
// A page has 1 to [api.MaxScanItems] keys of one partition, and f may keep it.
func (k *Keyspace) Each(ctx context.Context, v View, pattern []byte, f func(page []api.ScanItem) error) error {
	w, err := k.walk(v, pattern)
	if err != nil {
		return err
	}
	w.snapshots = true
	for w.more() {
		page, err := w.page(ctx, api.MaxScanItems)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			continue
		}
		if err := f(page); err != nil {
			return err
		}
	}
	return nil
}

// Random returns one of the first keys of a random partition, or nil if there is no key.
func (k *Keyspace) Random(ctx context.Context, v View) ([]byte, error) {
	w, err := k.walk(v, everything)
	if err != nil {
		return nil, err
	}
	rand.Shuffle(len(w.prefixes), func(i, j int) { w.prefixes[i], w.prefixes[j] = w.prefixes[j], w.prefixes[i] })
	for _, part := range rand.Perm(len(w.partitions)) {
		w.only(part)
		for w.more() {
			limit := 1 + rand.IntN(randomAmong)
			page, err := w.page(ctx, limit)
			if err != nil {
				return nil, err
			}
			if len(page) == limit {
				return page[limit-1].Key, nil
			}
			if len(page) > 0 {
				return page[rand.IntN(len(page))].Key, nil
			}
		}
	}
	return nil, nil
}
