package ledger

import (
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// In the storage, a key whose tombstone was purged looks like a lost one. So the ledger remembers
// the latest deletions. If it forgets one, a returning replica only saves an item needlessly.

const (
	// maxDeletions limits the deletions that a node remembers, and maxPartitionDeletions those of one partition.
	maxDeletions          = 1 << 19
	maxPartitionDeletions = 1 << 15
)

// deletion is a tombstone that a primary has sent.
type deletion struct {
	KeyHash uint64
	Version appdata.Version
}

// History explains to other replicas why this one lacks their items. The zero value explains nothing.
type History struct {
	Gaps []Gap
	// Deletions has the version of the last deletion of each key, by the hash of the key.
	Deletions map[uint64]appdata.Version
	// Since is the sequence number from which on no deletion is missing, or zero if that is unknown.
	Since appdata.Version
	// Rewrites and KeyLog are only in the history of a whole partition.
	Rewrites []Rewrite
	KeyLog   KeyLog
}

// HasDeleted reports whether a deletion has superseded the item.
func (h History) HasDeleted(item appdata.Summary) bool {
	return h.Deletions[xxhash.Sum64String(item.Key)].After(item.Version)
}

// Covers reports whether the history has all deletions that a replica has missed since it reached a
// sequence number.
func (h History) Covers(reached appdata.Version) bool {
	return h.Since.IsAssigned() && !h.Since.After(reached)
}

// History returns the history of some keys. Without keys, it returns that of the whole partition.
func (l *Ledger) History(partitionID string, keys []string) History {
	wanted := map[uint64]bool{}
	for _, key := range keys {
		wanted[xxhash.Sum64String(key)] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	history := History{Gaps: p.gaps, Deletions: map[uint64]appdata.Version{}, Since: p.DeletionsSince}
	for _, d := range p.deletions {
		if (len(keys) == 0 || wanted[d.KeyHash]) && d.Version.After(history.Deletions[d.KeyHash]) {
			history.Deletions[d.KeyHash] = d.Version
		}
	}
	if len(keys) == 0 {
		history.Rewrites = slices.Clone(p.rewrites)
		history.KeyLog = p.keyLog()
	}
	return history
}

// Rebuild records that a learner has begun to catch up. That ends its fault, if it has one.
func (l *Ledger) Rebuild(partitionID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, _ = l.use(partitionID) // the next write reports a journal that fails
}

// CaughtUp records that a learner equals its primary, and inherits the primary's history.
func (l *Ledger) CaughtUp(partitionID string, primary History) {
	l.AddRewrites(partitionID, primary.Rewrites)
	own := l.History(partitionID, nil)
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	p.isCurrent = true
	p.inherited = appdata.Version{}
	c := p.unchanged()
	c.Unsealed = false
	c.Unproven = false
	c.Gaps = primary.Gaps
	c.DeletionsSince = primary.Since
	p.inheritLog(&c, primary.KeyLog)
	for keyHash, version := range primary.Deletions {
		if version.After(own.Deletions[keyHash]) {
			c.Deletions = append(c.Deletions, deletion{keyHash, version})
		}
	}
	_ = l.commit(p, c) // the next write reports a journal that fails
}

func deletionsIn(items []appdata.Item) (deletions []deletion) {
	for _, item := range items {
		if item.Deleted {
			deletions = append(deletions, deletion{xxhash.Sum64String(item.Key), item.Version})
		}
	}
	return deletions
}

// trimDeletions forgets the older deletions if there are too many.
func (r *record) trimDeletions(limit int) {
	if len(r.deletions) <= limit {
		return
	}
	slices.SortFunc(r.deletions, func(a, b deletion) int { return a.Version.Compare(b.Version) })
	r.deletions = slices.Delete(r.deletions, 0, len(r.deletions)-limit/2)
	// The first ones that remain may be the rest of a batch.
	since := r.deletions[min(appdata.MaxItems, len(r.deletions)-1)].Version
	if r.DeletionsSince.IsAssigned() && since.After(r.DeletionsSince) {
		r.DeletionsSince = since
	}
}
