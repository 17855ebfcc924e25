package ledger

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// The snapshot of a whole machine restores the ledger together with the storage, so the two agree.
// Only other nodes can show that both are outdated. A starting node therefore sends them its
// positions, and checks the later witnesses that they return.

// maxEvidenceBytes limits the encoded keys of one [Evidence].
const maxEvidenceBytes = 1 << 20

// Positions has the version that each partition had reached before this process, by partition ID.
// The zero version stands for a replica without a ledger and without items.
type Positions map[string]appdata.Version

// Evidence has witnesses of writes that all in-sync replicas have stored, by partition ID.
type Evidence map[string][]witness

// newestBelow returns the highest version of a witness that does not exceed a limit.
func (r *record) newestBelow(limit appdata.Version) (newest appdata.Version) {
	for _, list := range [][]witness{r.values, r.tombstones} {
		for _, w := range list {
			if w.Version.After(newest) && !w.Version.After(limit) {
				newest = w.Version
			}
		}
	}
	return newest
}

// position returns the latest version that the replica has seen, or zero if it was never in sync.
func (r *record) position() appdata.Version {
	if r.Reached == (appdata.Version{}) {
		return r.Reached
	}
	return slices.MaxFunc(append(r.witnesses(), witness{Version: r.Reached}), byVersion).Version
}

// Confirm records that all in-sync replicas, including this one, agree on the writes before a
// sequence number. That reaches the journal with the partition's next change.
func (l *Ledger) Confirm(partitionID string, sequence appdata.Version) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	p.flags = p.confirmed(sequence).flags
}

func (p *partition) confirmed(sequence appdata.Version) change {
	c := p.unchanged()
	c.Reached = sequence
	c.Confirmed = p.newestBelow(sequence)
	if !c.DeletionsSince.IsAssigned() {
		c.DeletionsSince = sequence
	}
	if !c.LogSince.IsAssigned() {
		c.LogSince = sequence
	}
	return c
}

// Positions returns those of the partitions that have passed their check, and not been used since.
func (l *Ledger) Positions() Positions {
	l.mu.Lock()
	defer l.mu.Unlock()
	positions := Positions{}
	for id, p := range l.partitions {
		if p.fault == nil && p.inherited != (appdata.Version{}) {
			positions[id] = p.inherited
		}
	}
	return positions
}

// HasHistory reports whether any replica was in sync since the ledger was created.
func (l *Ledger) HasHistory() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		if p.Reached.IsAssigned() {
			return true
		}
	}
	return false
}

// EvidenceAfter returns witnesses that are later than the positions of another node. For a blank
// storage, any stored value is one, because this node may have no witnesses either.
func (l *Ledger) EvidenceAfter(ctx context.Context, positions Positions) Evidence {
	evidence := l.confirmedAfter(positions)
	for id, position := range positions {
		if position.IsAssigned() || len(evidence) > 0 {
			continue
		}
		// A storage that fails has no evidence.
		_, _ = l.storage.Read(ctx, id, appdata.Extent{}.Next(appdata.BatchBytes), func(item appdata.Item) {
			if !item.Deleted {
				evidence[id] = []witness{witnessOf(item)}
			}
		})
	}
	return evidence
}

// confirmedAfter returns the newest confirmed value and tombstone after each position of another node.
func (l *Ledger) confirmedAfter(positions Positions) Evidence {
	l.mu.Lock()
	defer l.mu.Unlock()
	evidence := Evidence{}
	room := maxEvidenceBytes
	for id, position := range positions {
		p := l.partitions[id]
		if p == nil || p.fault != nil {
			continue
		}
		isUnfit := func(w witness) bool {
			return !w.Version.After(position) || w.Version.After(p.Confirmed) || len(w.Key) > room
		}
		for _, list := range [][]witness{p.values, p.tombstones} {
			if fit := slices.DeleteFunc(slices.Clone(list), isUnfit); len(fit) > 0 {
				newest := slices.MaxFunc(fit, byVersion)
				evidence[id] = append(evidence[id], newest)
				room -= len(newest.Key)
			}
		}
	}
	return evidence
}

// Behind calls report for each partition in which the storage lacks a write of the evidence. The
// positions alone would not prove that, because a power failure can lose the end of the journal. So a
// later deletion that has left no trace only makes the partition unproven.
func (l *Ledger) Behind(ctx context.Context, evidence Evidence, report func(partitionID string)) {
	for id, witnesses := range evidence {
		if ctx.Err() != nil {
			return
		}
		if len(witnesses) == 0 {
			continue
		}
		var expected record
		expected.apply(change{Add: witnesses})
		if _, err := expected.check(ctx, l.storage, id); errors.Is(err, ErrLost) {
			report(id)
		} else if last := slices.MaxFunc(expected.decisive(), byVersion); last.Deleted {
			l.doubtUnlessSeen(id, last.Version)
		}
	}
}
