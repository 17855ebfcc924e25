package ledger

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// A replica is unproven if it has all its witnesses, but there is a sign that it may be older: a broken
// seal, a value that was deleted later, or a deletion that only another node knows. Each can also have
// a harmless cause. So such a replica loses to any intact one, and continues if there is none.

// Unproven returns the sorted IDs of the unproven partitions that have no fault.
func (l *Ledger) Unproven() (partitionIDs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, p := range l.partitions {
		if p.Unproven && p.fault == nil {
			partitionIDs = append(partitionIDs, id)
		}
	}
	slices.Sort(partitionIDs)
	return partitionIDs
}

// Trust clears an unproven partition, because no replica is better.
func (l *Ledger) Trust(partitionID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.partition(partitionID); p.Unproven && p.fault == nil {
		l.prove(p)
		p.cleared = true
	}
}

// prove ends the doubt about a partition. l.mu is held.
func (l *Ledger) prove(p *partition) {
	if p.Unproven {
		c := p.unchanged()
		c.Unproven = false
		_ = l.commit(p, c) // without the entry, the next process is only more careful
	}
}

// doubt makes a partition unproven, unless its replica is already in use. l.mu is held.
func (l *Ledger) doubt(p *partition) {
	if p.isCurrent {
		return
	}
	p.cleared = false
	c := p.unchanged()
	c.Unproven = true
	_ = l.commit(p, c) // [Ledger.ReportFaults] reports a journal that fails
}

// newestSeen returns the latest version that the record has.
func (r *record) newestSeen() appdata.Version {
	newest := r.position()
	for _, d := range r.deletions {
		if d.Version.After(newest) {
			newest = d.Version
		}
	}
	return newest
}

// doubtUnlessSeen makes a partition unproven if the last process has not recorded a deletion.
func (l *Ledger) doubtUnlessSeen(partitionID string, deleted appdata.Version) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.partition(partitionID); deleted.After(p.seen) {
		l.doubt(p)
	}
}

// findDeletedValues looks for values that the history knows as deleted, and makes the partition unproven
// if there is one. It is for a storage without a seal. It reads only one page, because the start waits
// for it. In a queue, that page has the oldest jobs.
func (l *Ledger) findDeletedValues(ctx context.Context, partitionID string) {
	history := l.History(partitionID, nil)
	if len(history.Deletions) == 0 {
		return
	}
	_, confirmed := l.Progress(partitionID)
	for keyHash, version := range history.Deletions {
		if version.After(confirmed) { // it may not have reached the storage
			delete(history.Deletions, keyHash)
		}
	}
	found := false
	firstPage := appdata.Page{MaxItems: appdata.MaxItems, MaxBytes: appdata.BatchBytes}
	// One unreadable item must not keep the replica from serving the others.
	_, _ = l.storage.Read(ctx, partitionID, firstPage, func(item appdata.Item) {
		if !item.Deleted && history.HasDeleted(appdata.Summary{Key: item.Key, Version: item.Version}) {
			found = true
		}
	})
	if !found {
		return
	}
	l.log.Error("the storage has a value that was deleted, so it may be older: intact replicas on other nodes take precedence", "partition_id", partitionID)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.doubt(l.partition(partitionID))
}
