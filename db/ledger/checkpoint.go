package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Checkpoint says where a returning replica has left its partition.
type Checkpoint struct {
	// Version is that of a confirmed write. The replica and its partition have agreed on all writes up to
	// it, and the storage has shown that it is at least as recent.
	Version appdata.Version
	// Witnessed has the keys of the values that are witnesses, the anchor first.
	Witnessed []string

	isUnsealed         bool
	reached, confirmed appdata.Version
	gaps               []Gap
	log                KeyLog
}

// ErrNoCheckpoint is returned if a replica may differ from its primary in any key.
var ErrNoCheckpoint = errors.New("the changed keys are unknown")

// Checkpoint checks the storage of a replica against its witnesses, and returns its checkpoint. The
// check of the start is not enough, because a remote database can be restored while the node runs.
func (l *Ledger) Checkpoint(ctx context.Context, partitionID string) (Checkpoint, error) {
	l.mu.Lock()
	p := l.partition(partitionID)
	expected := record{flags: p.flags, values: slices.Clone(p.values), tombstones: slices.Clone(p.tombstones)}
	c := Checkpoint{isUnsealed: p.Unsealed, reached: p.Reached, confirmed: p.Confirmed, gaps: p.gaps, log: p.keyLog()}
	isUsable := p.fault == nil && c.log.Covers(c.reached) && len(p.values) > 0
	l.mu.Unlock()
	if !isUsable {
		return Checkpoint{}, fmt.Errorf("%w: this replica has no key log or no witness", ErrNoCheckpoint)
	}

	if _, err := expected.check(ctx, l.storage, partitionID); errors.Is(err, ErrLost) {
		return Checkpoint{}, fmt.Errorf("%w: %w", ErrNoCheckpoint, err)
	} else if err != nil {
		return Checkpoint{}, err
	}
	// Only a value proves the age of a storage. One from before a deletion also lacks the keys that were
	// created and deleted later.
	c.Version = slices.MaxFunc(expected.values, byVersion).Version
	if c.Version.After(c.confirmed) {
		c.Version = c.confirmed
	}
	for _, w := range expected.values {
		c.Witnessed = append(c.Witnessed, string(w.Key))
	}
	return c, nil
}

// ChangedKeys returns the sorted keys in which the replica can differ from a primary with this history.
// The error matches [ErrNoCheckpoint].
func (c Checkpoint) ChangedKeys(primary History) ([]string, error) {
	if c.hasDivergedFrom(primary.Gaps) {
		return nil, fmt.Errorf("%w: the partition has continued without writes of this replica", ErrNoCheckpoint)
	}
	own, hasOwn := c.log.KeysAfter(c.Version)
	missed, hasMissed := primary.KeyLog.KeysAfter(c.Version)
	if !hasOwn || !hasMissed || !primary.KeyLog.Covers(c.reached) {
		return nil, fmt.Errorf("%w: the key logs do not reach back to the version %v", ErrNoCheckpoint, c.Version)
	}
	keys := slices.Concat(own, missed)
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// hasDivergedFrom reports whether a restarted primary has continued from before the replica's last
// confirmed write.
func (c Checkpoint) hasDivergedFrom(gaps []Gap) bool {
	unknown := c.unknownGaps(gaps)
	mayBeForgotten := len(unknown) == maxGaps
	return mayBeForgotten || slices.ContainsFunc(unknown, func(gap Gap) bool { return c.confirmed.After(gap.After) })
}

// MayBeEdited reports whether the replica or a primary with this history has restarted without an intact
// seal since the checkpoint. The two may then differ in any key.
func (c Checkpoint) MayBeEdited(primary History) bool {
	return c.isUnsealed || slices.ContainsFunc(c.unknownGaps(primary.Gaps), func(gap Gap) bool { return gap.Unsealed })
}

func (c Checkpoint) unknownGaps(gaps []Gap) []Gap {
	return slices.DeleteFunc(slices.Clone(gaps), func(gap Gap) bool { return slices.Contains(c.gaps, gap) })
}

// Witness makes the value of a key a witness, if the storage has one.
func (l *Ledger) Witness(ctx context.Context, partitionID, key string) error {
	observed := appdata.Storage{ReadFunc: l.read}
	_, err := observed.Get(ctx, partitionID, key)
	return err
}

// MarkChecked records that a replica has no version from another cluster.
func (l *Ledger) MarkChecked(partitionID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	c := p.unchanged()
	c.Checked = true
	_ = l.commit(p, c) // without the entry, the next process only checks again
}

// IsChecked reports whether [Ledger.MarkChecked] was called, and only the DB has written to the storage since.
func (l *Ledger) IsChecked(partitionID string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.partition(partitionID).Checked
}
