package latecommit

import (
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// Doubt describes the failed writes of one key on this node, which may still commit. The zero value
// stands for a key without any. The exported fields are in the journal.
type Doubt struct {
	// First and Last are the lowest and the highest version of the failed writes.
	First, Last appdata.Version
	// Deletes is set if one of them is a tombstone.
	Deletes bool
	// Stored is the version of the last write that is known to have succeeded.
	Stored appdata.Version
	// Floor is the version below which a failed write must not take effect any more.
	Floor appdata.Version
	// FailedAt is the time of the last failure.
	FailedAt time.Time
	// Interrupted is set if a call has timed out, or was running when the storage or the process failed.
	// Any other call has met a storage that was already failing, so it has hardly begun a transaction.
	Interrupted bool

	// floorChange is the value of [Guard.floorChanges] when Floor last changed.
	floorChange uint64
	// checkedAt is the time of the last [Guard.Sweep] of the key.
	checkedAt time.Time
}

// isOpen reports whether no successful write has superseded the failed ones.
func (d Doubt) isOpen() bool { return d.Last.After(d.Stored) }

func (d Doubt) covers(version appdata.Version) bool {
	return !d.First.After(version) && !version.After(d.Last)
}

// hides reports whether an item is a late commit that the storage has accepted only because a
// tombstone was purged.
func (d Doubt) hides(held appdata.Item) bool {
	return !held.Deleted && d.covers(held.Version) && d.Floor.After(held.Version)
}

// MayHaveCaused reports whether an item may be the result of a late commit, which other replicas may lack.
func (d Doubt) MayHaveCaused(held appdata.Item) bool {
	switch {
	case !d.isOpen():
		return false
	case held.Deleted:
		return d.Deletes
	default:
		return d.covers(held.Version) && held.Version != d.Stored
	}
}

// MayReplace reports whether a late commit can still replace a value.
func (d Doubt) MayReplace(held appdata.Item) bool {
	return !held.Deleted && d.Last.After(held.Version)
}

func (d Doubt) afterFailure(w write, interrupted bool) Doubt {
	if d.First == (appdata.Version{}) || d.First.After(w.Version) {
		d.First = w.Version
	}
	if w.Version.After(d.Last) {
		d.Last = w.Version
	}
	d.Deletes = d.Deletes || w.Deleted
	d.Interrupted = d.Interrupted || interrupted
	d.FailedAt = time.Now()
	return d
}

// afterSuccess may lower the floor, because a learner can copy an older item than it once had.
func (d Doubt) afterSuccess(version appdata.Version) Doubt {
	d.Stored = version
	d.Floor = version
	return d
}

// afterReport binds the replica to the item that it has reported to its primary. A key that it has
// reported as deleted stays deleted until the next write.
func (d Doubt) afterReport(held appdata.Summary) Doubt {
	switch {
	case held.Version.After(d.Last):
		return d.afterSuccess(held.Version)
	case held.Deleted:
		d.Floor = appdata.Version{Epoch: d.Last.Epoch, Counter: d.Last.Counter + 1}
	default:
		d.Floor = held.Version
	}
	return d
}

// hidesSameAs reports whether two states of a key hide the same late commits.
func (d Doubt) hidesSameAs(other Doubt) bool {
	bothHideAll := d.Floor.After(d.Last) && other.Floor.After(other.Last)
	return d.Floor == other.Floor || bothHideAll
}
