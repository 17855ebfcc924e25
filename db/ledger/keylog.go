package ledger

import (
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const (
	// maxLogBytes limits the key logs of a node, and maxPartitionLogBytes that of one partition.
	maxLogBytes          = 8 << 20
	maxPartitionLogBytes = 1 << 20
	// logEntryBytes is the memory that an entry needs in addition to its key.
	logEntryBytes = 32
)

// KeyLog has the keys of a replica's latest writes, including those that have failed. It tells a
// returning replica which keys to compare. The zero value explains nothing.
//
// Invariant: if Since is assigned, the log has each write that has followed the request with that
// sequence number, unless its version is at most Dropped.
type KeyLog struct {
	Since   appdata.Version
	Dropped appdata.Version
	Entries []LoggedKey
}

// LoggedKey is an entry of a [KeyLog].
type LoggedKey struct {
	Key     string
	Version appdata.Version
}

func (e LoggedKey) size() int { return len(e.Key) + logEntryBytes }

// KeysAfter returns the keys that were written with a higher version, in any order and with
// duplicates. It returns false if the log has dropped one of them.
func (k KeyLog) KeysAfter(version appdata.Version) (keys []string, complete bool) {
	for _, e := range k.Entries {
		if e.Version.After(version) {
			keys = append(keys, e.Key)
		}
	}
	return keys, !k.Dropped.After(version)
}

// Covers reports whether the log was already kept when a replica had reached a sequence number.
func (k KeyLog) Covers(reached appdata.Version) bool {
	return k.Since.IsAssigned() && !k.Since.After(reached)
}

// KeyLog returns the key log of a partition.
func (l *Ledger) KeyLog(partitionID string) KeyLog {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partition(partitionID).keyLog()
}

func (r *record) keyLog() KeyLog {
	return KeyLog{Since: r.LogSince, Dropped: r.LogDropped, Entries: slices.Clone(r.logged)}
}

// InvalidateKeyLog records that the storage may differ from what the key log says. The log begins
// again when the replica has caught up, or with its next confirmed request.
func (l *Ledger) InvalidateKeyLog(partitionID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partitions[partitionID]
	if p == nil || !p.LogSince.IsAssigned() {
		return
	}
	c := p.unchanged()
	c.LogSince = appdata.Version{}
	_ = l.commit(p, c) // the next write reports a journal that fails
}

// inheritLog adds the log of the primary to a change. This replica has not stored all of its keys:
// one may have been created and deleted while the replica was away.
func (r *record) inheritLog(c *change, primary KeyLog) {
	c.LogSince = primary.Since
	if primary.Dropped.After(c.LogDropped) {
		c.LogDropped = primary.Dropped
	}
	known := map[LoggedKey]bool{}
	for _, e := range r.logged {
		known[e] = true
	}
	for _, e := range primary.Entries {
		if !known[e] && e.Version.After(c.LogDropped) {
			c.Logged = append(c.Logged, e)
		}
	}
}

func loggedKeysOf(items []appdata.Item) []LoggedKey {
	entries := make([]LoggedKey, len(items))
	for i, item := range items {
		// The key may be a part of a large string.
		entries[i] = LoggedKey{Key: strings.Clone(item.Key), Version: item.Version}
	}
	return entries
}

func (r *record) appendLog(entries []LoggedKey) {
	r.logged = append(r.logged, entries...)
	for _, e := range entries {
		r.loggedBytes += e.size()
	}
}

// trimLog drops the older half of a log that exceeds the limit.
func (r *record) trimLog(limit int) {
	if r.loggedBytes <= limit {
		return
	}
	slices.SortFunc(r.logged, func(a, b LoggedKey) int { return a.Version.Compare(b.Version) })
	count := 0
	for r.loggedBytes > limit/2 {
		r.loggedBytes -= r.logged[count].size()
		count++
	}
	if last := r.logged[count-1].Version; last.After(r.LogDropped) {
		r.LogDropped = last
	}
	r.logged = slices.Delete(r.logged, 0, count)
}
