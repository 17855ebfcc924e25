package latecommit

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const (
	// retention is how long after its failure a write may commit.
	retention = 24 * time.Hour
	// dormantAge is the age from which a key that hides all its failed writes needs no further repair.
	dormantAge = 10 * time.Minute
	// maxKeys limits the keys in doubt of one partition, because a full disk can fail any number of
	// writes. Those of interrupted calls do not count.
	maxKeys = 10 * appdata.MaxItems
)

// isDue reports whether a sweep reads the key. The interval is a quarter of the failure's age,
// because most late commits come soon.
func (d Doubt) isDue() bool { return time.Since(d.checkedAt) >= time.Since(d.FailedAt)/4 }

func (d Doubt) isDormant() bool { return d.Floor.After(d.Last) && time.Since(d.FailedAt) > dormantAge }

func (d Doubt) isExpired() bool { return time.Since(d.FailedAt) > retention }

// NeedsSweep reports whether it is time to visit the keys of a partition. It is rarely true if all
// failures are old.
func (g *Guard) NeedsSweep(partitionID string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if now.Before(g.nextSweep[partitionID]) {
		return false
	}
	pause := time.Minute
	for _, doubt := range g.doubts[partitionID] {
		pause = min(pause, now.Sub(doubt.FailedAt)/32)
	}
	g.nextSweep[partitionID] = now.Add(pause)
	return true
}

// Sweep finds late commits in an in-sync replica, and calls repair with their keys. An expired key
// is forgotten only when the storage has no hidden item for it.
func (g *Guard) Sweep(ctx context.Context, partitionID string, repair func(keys []string) error) error {
	doubts := g.doubtsOf(partitionID)
	maps.DeleteFunc(doubts, func(_ string, doubt Doubt) bool { return !doubt.isDue() })
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(doubts)), appdata.MaxItems) {
		var committed []string
		isHidden := make([]bool, len(keys))
		for i, key := range keys {
			held, err := g.getUnlessInvalid(ctx, partitionID, key)
			if err != nil {
				return err
			}
			isHidden[i] = doubts[key].hides(held)
			if isHidden[i] || doubts[key].MayHaveCaused(held) {
				committed = append(committed, key)
			}
		}
		if len(committed) > 0 {
			if err := repair(committed); err != nil {
				return err
			}
		}
		g.update(partitionID, keys, func(i int, doubt Doubt) Doubt {
			if doubt.isExpired() && !isHidden[i] {
				return Doubt{}
			}
			doubt.checkedAt = time.Now()
			return doubt
		})
	}
	return nil
}

// getUnlessInvalid returns the zero item for a key that a working storage cannot read. For example,
// the write may have failed because a text column rejects a byte of the key.
func (g *Guard) getUnlessInvalid(ctx context.Context, partitionID, key string) (appdata.Item, error) {
	if held, err := g.storage.Get(ctx, partitionID, key); err == nil {
		return held, nil
	}
	_, err := g.storage.Read(ctx, partitionID, appdata.Page{MaxItems: 1, MaxBytes: 1}, func(appdata.Item) {})
	return appdata.Item{}, err
}

// Expire forgets the expired keys of a partition that has moved away. If the partition returns, the
// catch-up removes their items.
func (g *Guard) Expire(partitionID string) {
	doubts := g.doubtsOf(partitionID)
	maps.DeleteFunc(doubts, func(_ string, doubt Doubt) bool { return !doubt.isExpired() })
	g.forget(partitionID, slices.Collect(maps.Keys(doubts)))
}

// Trim forgets the oldest failures of a partition that exceeds [maxKeys].
func (g *Guard) Trim(partitionID string) {
	doubts := g.doubtsOf(partitionID)
	maps.DeleteFunc(doubts, func(_ string, doubt Doubt) bool { return doubt.Interrupted })
	if len(doubts) <= maxKeys {
		return
	}
	newestFirst := func(a, b string) int { return doubts[b].FailedAt.Compare(doubts[a].FailedAt) }
	g.forget(partitionID, slices.SortedFunc(maps.Keys(doubts), newestFirst)[maxKeys:])
}

func (g *Guard) forget(partitionID string, keys []string) {
	g.update(partitionID, keys, func(int, Doubt) Doubt { return Doubt{} })
}
