package ledger

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// A restored machine can become the primary while all nodes that know better are down. When one of
// them returns, it cannot tell the writes that the partition has lost from keys that were deleted
// and purged. So the replicas remember where a partition has continued after a restart.

// maxGaps limits the gaps that a partition remembers.
const maxGaps = 16

// Gap is a range of versions that a partition has skipped: a restarted replica had reached After, and
// became the primary in Epoch. Normally no acknowledged write has such a version.
type Gap struct {
	After appdata.Version
	Epoch uint64
	// Unverified is set if the replica had no ledger, or had failed its check. After is then the
	// version of its newest value.
	Unverified bool
	// Unsealed is set if the storage of the replica may have been edited.
	Unsealed bool
}

// Contains reports whether the version is in the gap.
func (g Gap) Contains(v appdata.Version) bool { return v.After(g.After) && v.Epoch < g.Epoch }

// HasLost reports whether the partition may have lost an acknowledged write with this version.
// confirmed is the newest confirmed write of the replica that has it.
func (g Gap) HasLost(version, confirmed appdata.Version) bool {
	return g.Contains(version) && (g.Unverified || g.Contains(confirmed))
}

// Lead records a gap if the replica becomes the primary without having caught up in this process.
func (l *Ledger) Lead(partitionID string, epoch uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, _ := l.use(partitionID) // the next write reports a journal that fails
	gap := Gap{After: p.inherited, Epoch: epoch, Unverified: !p.isCurrent && !p.Reached.IsAssigned(), Unsealed: p.Unsealed}
	p.isCurrent = true
	l.prove(p)
	if epoch == 1 || !gap.After.IsAssigned() && !gap.Unverified {
		return
	}
	c := p.unchanged()
	c.Unsealed = false // the gap makes the other replicas compare themselves with this one
	c.Gaps = slices.Concat(p.gaps[max(0, len(p.gaps)+1-maxGaps):], []Gap{gap})
	p.inherited = appdata.Version{}
	_ = l.commit(p, c)
}

// narrowedGaps returns the gaps without the versions up to those of some stored items, or nil if
// nothing changes. After a power failure, the storage can be ahead of the journal.
func (r *record) narrowedGaps(stored []appdata.Item) []Gap {
	gaps := slices.Clone(r.gaps)
	for i := range gaps {
		for _, item := range stored {
			if gaps[i].Contains(item.Version) {
				gaps[i].After = item.Version
			}
		}
	}
	if slices.Equal(gaps, r.gaps) {
		return nil
	}
	return gaps
}

// IsForgotten reports whether the partition has forgotten the epoch in which this replica got a
// version. A replica inherits a gap before it is in sync in the gap's epoch. So if it has reached that
// epoch without the gap, the epoch was used twice.
func (l *Ledger) IsForgotten(partitionID string, gap Gap, version appdata.Version) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	isInherited := slices.ContainsFunc(p.gaps, func(own Gap) bool { return own.Epoch == gap.Epoch })
	return !isInherited && !gap.Unverified && p.Reached.Epoch >= gap.Epoch && version.After(gap.After)
}

// Progress returns the last sequence number of [Ledger.Confirm], and the version of the newest write
// of this replica that all in-sync replicas had.
func (l *Ledger) Progress(partitionID string) (reached, confirmed appdata.Version) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	return p.Reached, p.Confirmed
}
