package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// The audit finds pages that no collection uses any more, but that nothing has queued for the purge
// (purge.go). That happens in two ways. A SET replaces a large list without reading it, so it does
// not know of the list's pages. And a new primary does not know what the previous one had queued.
//
// All pages of a collection have one marker, a key that says that they exist: see package pagekey.
// So from time to time, each primary reads all its markers. For each, it checks whether the
// collection's key still has a value that refers to these pages. If not, it marks the marker as
// abandoned, and the purge deletes the pages.

const (
	// firstAuditAfter is how long a new primary waits before its first [audit], so that it first
	// serves the clients that have waited for it.
	firstAuditAfter = 5 * time.Second
	// The pause between two [audit] runs is auditRest, or restFactor times the duration of the last
	// one if that is longer.
	auditRest  = time.Minute
	restFactor = 4
	// auditedPerInterval limits the [markers] that a node reads in one purgeInterval.
	auditedPerInterval = 2048
)

// audit is the progress of a primary's search for pages that no collection uses any more. The
// search reads all [markers] of the partition, a few each second. epoch is the period of the
// primary that the progress belongs to: it starts afresh when this node becomes the primary again.
type audit struct {
	epoch uint64
	// due is the earliest time for the next [audit]. An audit is skipped if the partition has no
	// [markers], or no writes since the last one, because no pages can have become unused then.
	// needed makes it run anyway, for example on a new primary, or after the last one has failed.
	due    time.Time
	needed bool

	// next is the first key that the running [audit] has not read, or nil if none is running.
	next  []byte
	began time.Time
	// orphans are the [markers] that the running [audit] has found whose pages no collection uses.
	// They are marked as abandoned when it ends.
	orphans markerQueue
}

// continueAudit begins an [audit] if one is due, or continues the running one. It reads up to
// budget [markers], and returns how many it has read.
func (r *Replica) continueAudit(ctx context.Context, budget int) (read int) {
	m := &r.markers
	a := &m.audit
	now := time.Now()
	if epoch := r.Serving(); epoch != a.epoch {
		*a = audit{epoch: epoch, due: now.Add(firstAuditAfter), needed: true}
	}
	mayHaveOrphans := a.needed || m.exist.Load() && m.written.Load()
	if a.next == nil && mayHaveOrphans && r.isAuditDue(now) {
		*a = audit{epoch: a.epoch, next: []byte{pagekey.MarkerSpace}, began: now}
		m.exist.Store(false)
		m.written.Store(false)
	}
	if a.next == nil || budget <= 0 {
		return 0
	}

	read, err := r.auditMarkers(ctx, budget)
	if txn.IsBehindLarge(err) {
		return 0 // the next round continues at the same marker
	}
	if err == nil && a.next == nil {
		err = r.abandon(ctx, a.orphans.keys)
	}
	if err != nil {
		r.node.log.Debug("the markers of collections were not compared with their heads", "partition", r.ID(), "error", err)
		a.next = nil
		a.needed = true
	}
	if a.next == nil {
		a.orphans = markerQueue{}
		a.due = time.Now().Add(max(auditRest, restFactor*time.Since(a.began)))
	}
	return read
}

// isAuditDue reports whether the pause after the last [audit] is over. It is short while values are
// lost, because the replica counts as corrupt until the lost pages of a replaced collection are purged.
func (r *Replica) isAuditDue(now time.Time) bool {
	due := r.markers.audit.due
	if r.node.storage.Condition(r.ID()) == storage.LostValues {
		due = due.Add(firstAuditAfter - auditRest)
	}
	return !now.Before(due)
}

// auditMarkers checks up to budget [markers], from where the running [audit] has stopped, and notes
// where to continue.
func (r *Replica) auditMarkers(ctx context.Context, budget int) (read int, err error) {
	a := &r.markers.audit
	view, err := r.Settle(ctx, nil)
	if err != nil {
		return 0, err
	}
	keys, err := view.Range(ctx, a.next, []byte{pagekey.MarkerSpace + 1}, false)
	if err != nil {
		return 0, err
	}
	defer keys.Close()
	for read < budget && keys.Entry().Key != nil {
		if !keys.Entry().Deleted {
			read++
			if err := r.auditMarker(keys, view.clock); err != nil {
				return read, err
			}
		}
		if err := keys.Next(); err != nil {
			return read, err
		}
	}
	a.next = keys.Entry().Key
	return read, nil
}

// auditMarker checks the marker at which the iterator is. If it is abandoned already, it is queued
// for the purge. If no collection uses its pages, it is added to the [audit]'s orphans.
func (r *Replica) auditMarker(keys *Iterator, clock uint64) error {
	m := &r.markers
	m.exist.Store(true)
	marker := keys.Entry().Key
	value, err := keys.Data()
	if err != nil {
		return err
	}
	if string(value) == pagekey.Abandoned {
		m.add(marker)
		return nil
	}
	if len(value) > 0 {
		// A restore or an import is still writing these pages. The marker's value is a deadline,
		// until which they must be kept although no collection uses them yet. An [audit] is
		// normally skipped if nothing was written since the last one. But the deadline can pass
		// without a write, so the next one must run in any case.
		m.audit.needed = true
	}

	key, id, _ := pagekey.Split(marker)
	head, err := r.uncachedItem(key)
	if api.IsValueLost(err) {
		return nil // the pages stay, because a repair may still restore the head
	}
	if err != nil {
		return err
	}
	if command.IsOrphan(value, id.Generation, head, clock) {
		m.audit.orphans.add(marker)
	}
	return nil
}

// abandon writes "abandoned" to [markers] whose pages no collection seems to use, so that
// [Replica.purge] deletes the pages.
//
// A damaged file of the storage can make a collection's key look absent on this node alone. The
// purge goes through the log, so the healthy copies would lose that collection's pages too. To
// prevent that, abandon first checks the partition's keys against their digest, which shows any
// lost key.
func (r *Replica) abandon(ctx context.Context, orphans [][]byte) error {
	if len(orphans) == 0 {
		return nil
	}
	if err := r.node.storage.VerifyKeys(ctx, r.ID()); err != nil && !errors.Is(err, storage.ErrNotFound) {
		return err
	}
	for some := range slices.Chunk(orphans, ManyKeys) {
		if err := r.beginPlan(ctx, command.Abandon(some).Plan())(); err != nil {
			return err
		}
	}
	return nil
}
