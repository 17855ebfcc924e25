package ledger

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// A witness must never demand more than the storage has. So the ledger forgets a witness before a
// call that can invalidate it, and adds one only after a call has succeeded.

// lateCommitTime is how long a Store that has failed is expected to take effect at most.
const lateCommitTime = 2 * time.Minute

// calls tracks the calls of the storage that can invalidate each other's results.
type calls struct {
	// readers counts the page reads in progress.
	readers int
	// deleting has the keys that a reader may see although they are being deleted. The value is
	// true until a Store of the key has succeeded.
	deleting map[string]bool
	// resets increases before and after the whole partition is deleted.
	resets int
	// failedAt is when a Store has last failed.
	failedAt time.Time
}

// pruneDeleting forgets the finished deletions, once no reader can have seen their keys.
func (c *calls) pruneDeleting() {
	if c.readers == 0 {
		maps.DeleteFunc(c.deleting, func(_ string, unfinished bool) bool { return !unfinished })
	}
}

// StoreAll stores the items of several partitions, by partition ID.
type StoreAll = func(ctx context.Context, byPartition map[string][]appdata.Item) error

// origin says where the items of a Store come from.
type origin int

const (
	fromPrimary origin = iota
	// fromCopier values are no witnesses, because a later tombstone may have overtaken them.
	fromCopier
)

// ForReplicas returns the storage for the requests of primaries.
func (l *Ledger) ForReplicas() appdata.Storage {
	read := func(ctx context.Context, partitionID, after string, limit int, yield func(appdata.Item) bool) error {
		if limit == 1 { // keep the read of a single key fast
			return l.storage.ReadFunc(ctx, partitionID, after, limit, yield)
		}
		return l.read(ctx, partitionID, after, limit, yield)
	}
	return appdata.Storage{ReadFunc: read, StoreFunc: l.storeFunc(fromPrimary), DeleteFunc: l.deletePartition}
}

// ForClients returns a storage that only reads. It takes no witnesses, which would cost each read a
// write to the journal.
func (l *Ledger) ForClients() appdata.Storage { return appdata.Storage{ReadFunc: l.storage.ReadFunc} }

// ForCopier returns the storage for the copier.
func (l *Ledger) ForCopier() appdata.Storage {
	return appdata.Storage{ReadFunc: l.storage.ReadFunc, StoreFunc: l.storeFunc(fromCopier), DeleteFunc: l.deletePartition}
}

// ForGroupCommit returns a function that calls storeAll, and records its items.
func (l *Ledger) ForGroupCommit(storeAll StoreAll) StoreAll {
	return func(ctx context.Context, byPartition map[string][]appdata.Item) error {
		return l.store(byPartition, fromPrimary, func() error { return storeAll(ctx, byPartition) })
	}
}

func (l *Ledger) storeFunc(from origin) func(context.Context, string, []appdata.Item) error {
	return func(ctx context.Context, partitionID string, items []appdata.Item) error {
		byPartition := map[string][]appdata.Item{partitionID: items}
		return l.store(byPartition, from, func() error { return l.storage.StoreFunc(ctx, partitionID, items) })
	}
}

func (l *Ledger) store(byPartition map[string][]appdata.Item, from origin, call func() error) error {
	mustSync, err := l.beginStore(byPartition, from)
	if err == nil && mustSync {
		err = l.Sync()
	}
	if err != nil {
		return err
	}
	if err := call(); err != nil {
		l.failStore(byPartition)
		return err
	}
	return l.endStore(byPartition, from)
}

// beginStore reports whether the journal must be durable before the items are stored.
func (l *Ledger) beginStore(byPartition map[string][]appdata.Item, from origin) (mustSync bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, items := range byPartition {
		p, err := l.use(id)
		if err != nil {
			return false, err
		}
		c := p.unchanged()
		c.Settled = false
		c.Forget = p.contradictedBy(items)
		for _, item := range items {
			if item.Deleted {
				p.deleting[item.Key] = true
				c.Deletes = true
			}
		}
		if from == fromPrimary {
			c.Deletions = deletionsIn(items)
		}
		if from == fromPrimary || p.LogSince.IsAssigned() { // a full copy would only flood the log
			c.Logged = loggedKeysOf(items)
		}
		deletesAnchor := p.Anchored && slices.ContainsFunc(c.Forget, p.isAnchor)
		mustSync = mustSync || deletesAnchor || c.Deletes != p.Deletes
		if err := l.commit(p, c); err != nil {
			return false, err
		}
	}
	return mustSync, nil
}

func (l *Ledger) failStore(byPartition map[string][]appdata.Item) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id := range byPartition {
		l.partition(id).failedAt = time.Now()
	}
}

func (l *Ledger) endStore(byPartition map[string][]appdata.Item, from origin) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, items := range byPartition {
		p := l.partition(id)
		for _, item := range items {
			if item.Deleted || p.deleting[item.Key] {
				p.deleting[item.Key] = false
				l.wakeSeal()
			}
		}
		p.pruneDeleting()
		c := p.unchanged()
		c.Forget = p.contradictedBy(items)
		switch {
		case from != fromPrimary:
		case l.isVolatile: // it needs witnesses only for a checkpoint
			c.addNewestValue(items)
		default:
			c.addNewest(items, func(item appdata.Item) bool { return !item.Deleted })
		}
		if !l.isVolatile && time.Since(p.failedAt) > lateCommitTime { // otherwise a purged key may return without any loss
			c.addNewest(items, func(item appdata.Item) bool { return item.Deleted })
		}
		if err := l.commit(p, c); err != nil {
			return err
		}
	}
	return nil
}

// read takes witnesses from a page. The DB reads each replica in full after a copy, so the ledger also
// learns the items that were copied, or that are older than the ledger.
func (l *Ledger) read(ctx context.Context, partitionID, after string, limit int, yield func(appdata.Item) bool) error {
	end := l.beginRead(partitionID)
	var values []appdata.Item
	defer func() { end(values) }()
	return l.storage.ReadFunc(ctx, partitionID, after, limit, func(item appdata.Item) bool {
		if !item.Deleted && item.Key > after && item.Exists() && len(values) < limit {
			values = append(values, appdata.Item{Key: strings.Clone(item.Key), Version: item.Version})
		}
		return yield(item)
	})
}

// beginRead ignores errors of the journal, because a full disk must not keep a node from being copied.
func (l *Ledger) beginRead(partitionID string) (end func(values []appdata.Item)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	if p.fault != nil { // its witnesses must stay, because the storage may still return
		return func([]appdata.Item) {}
	}
	p.readers++
	resets := p.resets
	return func(values []appdata.Item) {
		l.mu.Lock()
		defer l.mu.Unlock()
		c := p.unchanged()
		c.addNewest(values, func(item appdata.Item) bool {
			_, isDeleted := p.deleting[item.Key]
			return !isDeleted && p.resets == resets && !p.knows(item)
		})
		c.Gaps = p.narrowedGaps(values)
		_ = l.commit(p, c)
		p.readers--
		p.pruneDeleting()
	}
}

// deletePartition ignores errors of the journal, because the deletion may be what frees the disk.
// The replica is not complete, so a wrong witness does no harm.
func (l *Ledger) deletePartition(ctx context.Context, partitionID string) error {
	reset := func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		_ = l.reset(l.partition(partitionID))
	}
	reset()
	defer reset()
	return l.storage.DeleteFunc(ctx, partitionID)
}

// use returns a partition that the DB is about to work on. If it has not passed its check, it is now
// being rebuilt, or an operator has accepted the loss. So its witnesses no longer apply. l.mu is held.
func (l *Ledger) use(partitionID string) (*partition, error) {
	p := l.partition(partitionID)
	if p.fault == nil {
		return p, nil
	}
	return p, l.reset(p)
}

// reset durably empties the record of a partition. l.mu is held.
func (l *Ledger) reset(p *partition) error {
	hadEvidence := p.Suspect || len(p.witnesses()) > 0
	p.resets++
	p.fault = nil
	p.cleared = false
	p.isCurrent = false
	p.cursor = nil
	p.inherited = appdata.Version{}
	err := l.commit(p, change{Partition: p.id, Reset: true})
	if err == nil && hadEvidence && !l.isVolatile {
		err = l.journal.Sync()
	}
	return err
}
