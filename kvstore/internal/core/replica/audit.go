package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// A SET replaces a collection without reading it, and a new primary does not know what the last one
// has left undone. So each primary compares all its markers with their heads from time to time.

const (
	// firstAuditAfter lets a new primary serve its clients first.
	firstAuditAfter = 5 * time.Second
	// An audit is followed by a rest of auditRest, or of restFactor times its own duration.
	auditRest  = time.Minute
	restFactor = 4
	// auditedPerInterval limits the markers that a node reads in one purgeInterval.
	auditedPerInterval = 2048
)

// audit is the state of that comparison in one epoch.
type audit struct {
	epoch uint64
	// due is when the next one may begin. needed is set if it must, even without a write.
	due    time.Time
	needed bool

	// next is the first key that the running audit has not read, or nil if none is running.
	next  []byte
	began time.Time
	// orphans are the markers whose heads it has not found.
	orphans [][]byte
}

// continueAudit reads up to budget markers if an audit is due, and returns their number.
func (r *Replica) continueAudit(ctx context.Context, budget int) (read int) {
	m := &r.markers
	a := &m.audit
	now := time.Now()
	if epoch := r.Serving(); epoch != a.epoch {
		*a = audit{epoch: epoch, due: now.Add(firstAuditAfter), needed: true}
	}
	mayHaveOrphans := a.needed || m.exist.Load() && m.written.Load()
	if a.next == nil && mayHaveOrphans && !now.Before(a.due) {
		*a = audit{epoch: a.epoch, next: []byte{pagekey.MarkerSpace}, began: now}
		m.exist.Store(false)
		m.written.Store(false)
	}
	if a.next == nil || budget <= 0 {
		return 0
	}

	read, err := r.auditMarkers(ctx, budget)
	if err == nil && a.next == nil {
		err = r.abandon(ctx, a.orphans)
	}
	if err != nil {
		r.node.log.Debug("the markers of collections were not compared with their heads", "partition", r.ID(), "error", err)
		a.next = nil
		a.needed = true
	}
	if a.next == nil {
		a.orphans = nil
		a.due = time.Now().Add(max(auditRest, restFactor*time.Since(a.began)))
	}
	return read
}

// auditMarkers reads the next markers.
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

// auditMarker notes the current marker if it is abandoned, or should be.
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
		m.audit.needed = true // its protection ends without a write
	}

	key, id, _ := pagekey.Split(marker)
	head, err := r.uncachedItem(key)
	if err != nil {
		return err
	}
	if command.IsOrphan(value, id.Generation, head, clock) && len(m.audit.orphans) < maxAbandoned {
		m.audit.orphans = append(m.audit.orphans, marker)
	}
	return nil
}

// abandon marks orphans as abandoned. A damaged table can hide a head, and all copies would then lose its
// pages. So the partition's keys must first match their digest.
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
