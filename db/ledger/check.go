package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// concurrentChecks limits the partitions that are checked at a time, and checkTimeout one check.
	concurrentChecks = 8
	checkTimeout     = time.Minute
	// retryInterval is the pause after a check or a read has failed.
	retryInterval = time.Second
	// waiverReportTime is how long [Ledger.Waived] lists a partition.
	waiverReportTime = time.Hour
)

var (
	// ErrLost is the fault of a partition whose storage contradicts a witness.
	ErrLost      = errors.New("the storage has lost writes")
	errUnchecked = errors.New("Storage.Read has not returned yet")
)

// Check compares the storage with the witnesses. It retries failed reads until their partitions are
// being rebuilt, or the context ends.
func (l *Ledger) Check(ctx context.Context) {
	markAttempted := sync.OnceFunc(func() { close(l.attempted) })
	for {
		var checks errgroup.Group
		checks.SetLimit(concurrentChecks)
		for id := range l.Faults() {
			checks.Go(func() error { return l.checkPartition(ctx, id) })
		}
		err := checks.Wait()
		markAttempted()
		if err == nil || sleep.For(ctx, retryInterval) != nil {
			return
		}
	}
}

// Attempted returns a channel that is closed when each partition was checked once.
func (l *Ledger) Attempted() <-chan struct{} { return l.attempted }

func (l *Ledger) checkPartition(ctx context.Context, partitionID string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	l.mu.Lock()
	p := l.partition(partitionID)
	expected := record{flags: p.flags, values: slices.Clone(p.values), tombstones: slices.Clone(p.tombstones)}
	wasLost := errors.Is(p.fault, ErrLost)
	l.mu.Unlock()
	if wasLost || ctx.Err() != nil {
		return nil // a restore in progress could pass with only a part of the items
	}

	deleted, err := expected.check(ctx, l.storage, partitionID)
	if err == nil && !l.hasIntactSeal {
		l.findDeletedValues(ctx, partitionID)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if p.fault == nil { // it is being rebuilt
		return nil
	}
	p.fault = err
	if err != nil {
		return err
	}
	p.cleared = p.Suspect && !p.Unproven
	c := p.unchanged()
	c.Stale = false
	c.Forget = deleted
	return l.commit(p, c)
}

// check returns an error unless the storage is at least as recent as the record. Otherwise it
// returns the keys that were deleted in the lost end of a stale journal.
func (r *record) check(ctx context.Context, storage appdata.Storage, partitionID string) (deleted [][]byte, err error) {
	for _, w := range r.decisive() {
		held, err := storage.Get(ctx, partitionID, string(w.Key))
		switch {
		case err != nil:
			return nil, err
		case w.Deleted && held.Deleted, !w.Version.After(held.Version):
		case held.Exists():
			return nil, fmt.Errorf("%w: the key %.100q has the version %v instead of %v", ErrLost, w.Key, held.Version, w.Version)
		case r.Stale && (!r.Anchored || !r.isAnchor(w.Key)):
			deleted = append(deleted, w.Key)
		default:
			return nil, fmt.Errorf("%w: the key %.100q is missing", ErrLost, w.Key)
		}
		if !w.Deleted && held.Deleted && held.Exists() { // its tombstone may be purged later
			deleted = append(deleted, w.Key)
		}
	}
	return deleted, nil
}

// decisive returns the witnesses to check. A storage that has the newest value is not older than that
// value, so only later deletions remain. In a stale record, any value may be the newest that is left.
func (r *record) decisive() []witness {
	if r.Stale || len(r.values) == 0 {
		return r.witnesses()
	}
	newest := slices.MaxFunc(r.values, byVersion)
	decisive := []witness{newest}
	for _, w := range r.tombstones {
		if w.Version.After(newest.Version) {
			decisive = append(decisive, w)
		}
	}
	return decisive
}

// Faults says for each partition ID why it has not passed its check.
func (l *Ledger) Faults() map[string]error {
	l.mu.Lock()
	defer l.mu.Unlock()
	faults := map[string]error{}
	for id, p := range l.partitions {
		if p.fault != nil {
			faults[id] = p.fault
		}
	}
	return faults
}

// ReportFaults is like [Ledger.Faults], for a report to the cluster that also names the unproven
// partitions. If one of these partitions passes later, in any process, [Ledger.Cleared] lists it.
func (l *Ledger) ReportFaults() (map[string]error, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	faults := map[string]error{}
	isEmpty := true
	for id, p := range l.partitions {
		if p.fault == nil && !p.Unproven {
			continue
		}
		isEmpty = false
		if p.fault != nil {
			faults[id] = p.fault
		}
		c := p.unchanged()
		c.Suspect = true
		if err := l.commit(p, c); err != nil {
			return nil, err
		}
	}
	if isEmpty {
		return faults, nil
	}
	return faults, l.journal.Sync()
}

// Cleared returns the IDs of the partitions that have passed their check after a reported fault.
func (l *Ledger) Cleared() (partitionIDs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, p := range l.partitions {
		if p.cleared {
			partitionIDs = append(partitionIDs, id)
		}
	}
	return partitionIDs
}

// HasLostWrites reports whether the fault of a partition is [ErrLost].
func (l *Ledger) HasLostWrites(partitionID string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return errors.Is(l.partition(partitionID).fault, ErrLost)
}

// Waive clears a partition despite its fault, because no replica is better.
func (l *Ledger) Waive(partitionID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.partition(partitionID)
	if p.fault == nil || p.cleared {
		return
	}
	p.cleared = true
	p.waivedAt = time.Now()
	l.log.Error("data loss: all replicas have lost items, and the partition continues with the rest", "partition_id", p.id, "error", p.fault)
}

// Waived returns the sorted IDs of the partitions that were waived recently.
func (l *Ledger) Waived() (partitionIDs []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, p := range l.partitions {
		if time.Since(p.waivedAt) < waiverReportTime {
			partitionIDs = append(partitionIDs, id)
		}
	}
	slices.Sort(partitionIDs)
	return partitionIDs
}
