package latecommit

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// A failed Storage.Delete can commit after its partition has returned, and no version stops it. So
// the guard then watches one value of the partition, the canary. A read counts only if the canary still
// exists afterwards.

// deleteRetention is how long after its failure a Delete may commit. Meanwhile, each read costs two.
const deleteRetention = time.Hour

// ErrLateDelete is returned by all reads of a partition from the loss of its canary until [Guard.Rearm].
var ErrLateDelete = errors.New("a failed Storage.Delete has committed late, and removed newer items: restart this node if the error lasts")

// failedDelete is a partition whose Delete has failed, or is running.
type failedDelete struct {
	// until is when the doubt ends. It changes only while both locks of the guard are held.
	until time.Time

	// storing is held during a Store or a Delete, and while a canary is chosen.
	storing sync.Mutex
	// canary is a key, "" if the partition has no value, or nil if that is unknown.
	canary    atomic.Pointer[string]
	committed atomic.Bool
}

// deleteOf returns nil unless a Delete of the partition is in doubt.
func (g *Guard) deleteOf(partitionID string) *failedDelete {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if d := g.deletes[partitionID]; d != nil && (time.Now().Before(d.until) || d.committed.Load()) {
		return d
	}
	return nil
}

// delete is Storage.Delete. Its success does not end the doubt about an earlier call.
func (g *Guard) delete(ctx context.Context, partitionID string) error {
	earlier := g.doubtDelete(partitionID, time.Now().Add(deleteRetention))
	g.Rearm(partitionID)
	if d := g.deleteOf(partitionID); d != nil { // this call must not look like a late one
		d.storing.Lock()
		defer d.storing.Unlock()
		d.canary.Store(nil)
	}
	if err := g.storage.DeleteFunc(ctx, partitionID); err != nil {
		g.doubtDelete(partitionID, time.Now().Add(deleteRetention))
		return err
	}
	g.doubtDelete(partitionID, earlier)
	return nil
}

// doubtDelete sets the end of the doubt, and returns the previous one.
func (g *Guard) doubtDelete(partitionID string, until time.Time) (previous time.Time) {
	g.changing.Lock()
	defer g.changing.Unlock()
	if d := g.deletes[partitionID]; d != nil {
		previous = d.until
	}
	g.commit(record{Delete: &deleteRecord{partitionID, until}})
	g.syncDue = true
	return previous
}

// Rearm accepts the present items of a partition, because the replica no longer counts as complete.
func (g *Guard) Rearm(partitionID string) {
	g.changing.Lock()
	defer g.changing.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := g.deletes[partitionID]; d != nil {
		g.deletes[partitionID] = &failedDelete{until: d.until}
	}
}

// CheckDelete returns [ErrLateDelete] if the canary of a partition is gone, or the error of the storage.
func (g *Guard) CheckDelete(ctx context.Context, partitionID string) error {
	d := g.deleteOf(partitionID)
	if d == nil {
		return nil
	}
	if d.canary.Load() == nil && d.storing.TryLock() {
		defer d.storing.Unlock()
		return g.moveCanary(ctx, d, partitionID, nil)
	}
	return g.checkCanary(ctx, d, partitionID)
}

func (g *Guard) checkCanary(ctx context.Context, d *failedDelete, partitionID string) error {
	for !d.committed.Load() {
		canary := d.canary.Load()
		if canary == nil || *canary == "" {
			return nil
		}
		held, err := g.storage.Get(ctx, partitionID, *canary)
		if err != nil || held.Exists() {
			return err
		}
		if d.canary.Load() == canary { // otherwise a Store may have deleted it
			d.committed.Store(true)
		}
	}
	return ErrLateDelete
}

// moveCanary makes sure that the canary is none of the items, because storing them would hide its
// loss or fake one. d.storing is held.
func (g *Guard) moveCanary(ctx context.Context, d *failedDelete, partitionID string, items []appdata.Item) error {
	isWritten := func(key string) bool {
		return slices.ContainsFunc(items, func(item appdata.Item) bool { return item.Key == key })
	}
	if canary := d.canary.Load(); canary != nil && !isWritten(*canary) {
		return nil
	}
	var next string
	var page appdata.Extent
	for next == "" {
		var err error
		page, err = g.storage.Read(ctx, partitionID, page.Next(appdata.BatchBytes), func(item appdata.Item) {
			doubt, _ := g.Lookup(partitionID, item.Key)
			if !item.Deleted && !doubt.MayReplace(item) && !isWritten(item.Key) {
				next = item.Key
			}
		})
		if err != nil {
			return err
		}
		if page.Items == 0 {
			break
		}
	}
	if err := g.checkCanary(ctx, d, partitionID); err != nil {
		return err
	}
	d.canary.Store(&next)
	return nil
}

// keepingCanaries wraps a function that stores items in several partitions. All calls lock the
// partitions in the same order, so they cannot deadlock.
func (g *Guard) keepingCanaries(ctx context.Context, byPartition map[string][]appdata.Item, store func() error) func() error {
	var inDoubt []string
	for partitionID := range byPartition {
		if g.deleteOf(partitionID) != nil {
			inDoubt = append(inDoubt, partitionID)
		}
	}
	slices.Sort(inDoubt)
	for _, partitionID := range inDoubt {
		if d := g.deleteOf(partitionID); d != nil {
			store = g.keepingCanary(ctx, d, partitionID, byPartition[partitionID], store)
		}
	}
	return store
}

// keepingCanary wraps a function that stores items in a partition.
func (g *Guard) keepingCanary(ctx context.Context, d *failedDelete, partitionID string, items []appdata.Item, store func() error) func() error {
	return func() error {
		d.storing.Lock()
		defer d.storing.Unlock()
		if err := g.moveCanary(ctx, d, partitionID, items); err != nil {
			return err
		}
		err := store()
		if *d.canary.Load() != "" {
			return err
		}
		value := slices.IndexFunc(items, func(item appdata.Item) bool { return !item.Deleted })
		if err != nil {
			d.canary.Store(nil)
		} else if value >= 0 {
			d.canary.Store(new(items[value].Key))
		}
		return err
	}
}
