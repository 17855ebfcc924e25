package ledger

import (
	"bytes"
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

const (
	// maxWitnesses limits the values of a record, and its tombstones.
	maxWitnesses = 16
	// maxKeyBytes limits the keys of each of these lists, unless it has only two.
	maxKeyBytes = 64 << 10
)

// witness is an item without its value.
type witness struct {
	Key     []byte          `json:"key"`
	Version appdata.Version `json:"version"`
	Deleted bool            `json:"deleted,omitempty"`
}

func witnessOf(item appdata.Item) witness {
	return witness{Key: []byte(item.Key), Version: item.Version, Deleted: item.Deleted}
}

func byVersion(a, b witness) int { return a.Version.Compare(b.Version) }

// record is what the ledger knows about one partition. A key has at most one witness.
type record struct {
	flags
	// values has witnesses that the storage must still have. The first one is the anchor, which stays
	// until its key is deleted. The others are the newest values.
	values []witness
	// tombstones has the latest deletions. The storage may purge them, but must not have older items.
	tombstones []witness
	gaps       []Gap
	deletions  []deletion
	rewrites   []Rewrite
	// logged has the entries of the [KeyLog], and loggedBytes their size.
	logged      []LoggedKey
	loggedBytes int
}

// flags are the fields of a record that each change replaces.
type flags struct {
	// Reached is the last sequence number of [Ledger.Confirm], and Confirmed the newest write before it.
	Reached   appdata.Version
	Confirmed appdata.Version
	// DeletionsSince is [History.Since].
	DeletionsSince appdata.Version
	// LogSince and LogDropped are the fields of the [KeyLog].
	LogSince   appdata.Version
	LogDropped appdata.Version
	// Settled is the result of [Ledger.IsSettled].
	Settled bool
	// Partial is set if the storage may have more values than the record.
	Partial bool
	// Suspect is set if the cluster may have been told that the partition has failed its check.
	Suspect bool
	// Unsealed is set from a start without an intact seal until the replica has caught up or leads.
	Unsealed bool
	// Older is set if the storage has had an older seal than the ledger, until the replica is rebuilt.
	Older bool
	// Unproven is set while the storage passes its check, but may be older: see [Ledger.Unproven].
	Unproven bool
	// Checked is the result of [Ledger.IsChecked].
	Checked bool

	// The other flags keep a deletion from looking like a loss after a power failure.

	// Deletes is on the disk before this process stores its first tombstone.
	Deletes bool
	// Stale is set if the journal may have lost deletions, until the partition has passed its check.
	Stale bool
	// Anchored promises that the journal is synced before the anchor's key is deleted.
	Anchored bool
}

// change is one entry of the journal. Its fields apply in their order.
type change struct {
	Partition string
	flags
	// Reset removes all witnesses, deletions, rewrites and logged keys. Forget removes the witnesses of some keys.
	Reset  bool
	Forget [][]byte
	Add    []witness
	// Gaps replaces the gaps, unless it is empty.
	Gaps []Gap
	// Deletions, Rewrites and Logged are added to the history.
	Deletions []deletion
	Rewrites  []Rewrite
	Logged    []LoggedKey
}

func (r *record) apply(c change) {
	r.flags = c.flags
	if c.Reset {
		r.values = nil
		r.tombstones = nil
		r.deletions = nil
		r.rewrites = nil
		r.logged = nil
		r.loggedBytes = 0
	}
	if len(c.Gaps) > 0 {
		r.gaps = c.Gaps
	}
	if len(c.Rewrites) > 0 {
		r.rewrites = newestRewrites(append(r.rewrites, c.Rewrites...))
	}
	r.deletions = append(r.deletions, c.Deletions...)
	r.appendLog(c.Logged)
	for _, key := range c.Forget {
		r.forget(key)
	}
	for _, w := range c.Add {
		r.add(w)
	}
}

func (r *record) witnesses() []witness { return slices.Concat(r.values, r.tombstones) }

func (r *record) isAnchor(key []byte) bool {
	return len(r.values) > 0 && bytes.Equal(r.values[0].Key, key)
}

func (r *record) forget(key []byte) {
	if r.isAnchor(key) {
		r.Anchored = false
	}
	hasKey := func(w witness) bool { return bytes.Equal(w.Key, key) }
	r.values = slices.DeleteFunc(r.values, hasKey)
	r.tombstones = slices.DeleteFunc(r.tombstones, hasKey)
}

func (r *record) add(w witness) {
	if !w.Deleted && r.isAnchor(w.Key) {
		r.values[0] = w
		return
	}
	r.forget(w.Key)
	if w.Deleted {
		r.tombstones = trim(append(r.tombstones, w))
		return
	}
	count := len(r.values)
	r.values = trim(append(r.values, w))
	if len(r.values) <= count {
		r.Partial = true
	}
}

// trim moves the last witness to its place in the order of versions, and removes the oldest ones
// from a list that exceeds a limit. The first one stays.
func trim(list []witness) []witness {
	for i := len(list) - 1; i > 1 && list[i-1].Version.After(list[i].Version); i-- {
		list[i-1], list[i] = list[i], list[i-1]
	}
	size := 0
	for _, w := range list {
		size += len(w.Key)
	}
	for len(list) > maxWitnesses || len(list) > 2 && size > maxKeyBytes {
		size -= len(list[1].Key)
		list = slices.Delete(list, 1, 2)
	}
	return list
}

// knows reports whether the record has this witness, or a later one for its key.
func (r *record) knows(item appdata.Item) bool {
	covers := func(w witness) bool { return string(w.Key) == item.Key && !item.Version.After(w.Version) }
	return slices.ContainsFunc(r.values, covers) || slices.ContainsFunc(r.tombstones, covers)
}

// contradictedBy returns the keys whose witnesses may be wrong once the items are stored.
func (r *record) contradictedBy(items []appdata.Item) (keys [][]byte) {
	for _, item := range items {
		opposite := r.tombstones
		if item.Deleted {
			opposite = r.values
		}
		if slices.ContainsFunc(opposite, func(w witness) bool { return string(w.Key) == item.Key }) {
			keys = append(keys, []byte(item.Key))
		}
	}
	return keys
}

// addNewest adds the witnesses of the newest items for which include returns true.
func (c *change) addNewest(items []appdata.Item, include func(appdata.Item) bool) {
	first := len(c.Add)
	for _, item := range items {
		if include(item) {
			c.Add = append(c.Add, witnessOf(item))
		}
	}
	included := c.Add[first:]
	slices.SortFunc(included, byVersion)
	// With one more than fits, the record notices that it is partial.
	c.Add = append(c.Add[:first], included[max(0, len(included)-maxWitnesses-1):]...)
}

// addNewestValue adds the witness of only the newest value, if the items have one.
func (c *change) addNewestValue(items []appdata.Item) {
	var newest appdata.Item
	for _, item := range items {
		if !item.Deleted && item.Version.After(newest.Version) {
			newest = item
		}
	}
	if newest.Exists() {
		c.Add = append(c.Add, witnessOf(newest))
	}
}
