package db

import (
	"context"
	"errors"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// write runs in the goroutine of the caller, and returns when the batch of the request is done.
func (t *term) write(ctx context.Context, req request) error {
	if err := t.recordDeletions(ctx, req); err != nil {
		return err
	}
	if req.Op == opWrite {
		if err := t.checkOverwritten(ctx, req); err != nil {
			return err
		}
		if err := t.reservations.awaitOwners(ctx, req.Items); err != nil {
			return err
		}
	}
	err := t.submit(ctx, t.writes, req)
	if req.Op == opCompareAndSet && !errors.Is(err, errConflict) { // a retry keeps its reservation
		t.reservations.release(req.Key, req.Owner)
	}
	return err
}

// writeBatch replicates a write together with those that wait behind it. It returns a write that
// has left the queue and does not fit, or nil.
func (t *term) writeBatch(first *job) (overflow *job) {
	end, err := t.host.Sequencer.BeginWrite(t.ctx, t.partition.Index)
	if err != nil {
		first.reject(errNotPrimary)
		return nil
	}
	defer end()
	slot := t.awaitStorage()
	defer slot.release()

	batch, overflow := t.collect(first)
	batch = t.accept(batch)
	if len(batch) > 0 && t.replicate(batch, slot.storedLocally) {
		t.dirty.clear()
	}
	return overflow
}

// collect takes the waiting writes that fit into one call of Storage.Store.
func (t *term) collect(first *job) (batch []*job, overflow *job) {
	batch = []*job{first}
	count, size := len(first.Items), appdata.SizeOf(first.Items)
	for {
		select {
		case j := <-t.writes:
			count += len(j.Items)
			size += appdata.SizeOf(j.Items)
			if count > appdata.MaxItems || size > appdata.BatchBytes {
				return batch, j
			}
			batch = append(batch, j)
		default:
			return batch, nil
		}
	}
}

// accept rejects the writes that must not be executed. It returns the others, with their versions.
func (t *term) accept(batch []*job) (accepted []*job) {
	ctx, cancel := context.WithTimeout(t.ctx, follower.StallTime)
	defer cancel()
	written := map[string]bool{}
	for _, j := range batch {
		if err := t.checkWrite(ctx, j.request, written); err != nil {
			j.reject(err)
			continue
		}
		for i := range j.Items {
			j.Items[i].Version = t.nextVersion()
			written[j.Items[i].Key] = true
		}
		accepted = append(accepted, j)
	}
	return accepted
}

// checkWrite returns the reason to reject a write. written has the keys before it in the batch.
func (t *term) checkWrite(ctx context.Context, req request, written map[string]bool) error {
	if req.Op == opCompareAndSet {
		held, err := t.get(ctx, req.Key)
		if err != nil {
			return err
		}
		if written[req.Key] || held.Version != req.Expected {
			return errConflict
		}
	}
	if req.Op == opCreate {
		if err := t.checkAbsent(ctx, req.Items, written); err != nil {
			return err
		}
	}
	if !t.host.IsPrimary(t.partition) {
		return errNotPrimary
	}
	return state.CheckMinInSync(t.current())
}

// checkAbsent returns [errConflict] if a key exists, or if a late commit may hide or create it.
func (t *term) checkAbsent(ctx context.Context, items []appdata.Item, written map[string]bool) error {
	for _, item := range items {
		_, inDoubt := t.host.Guard.Lookup(t.partition.ID, item.Key)
		held, err := t.get(ctx, item.Key)
		if err != nil {
			return err
		}
		if inDoubt || written[item.Key] || !held.Deleted {
			return errConflict
		}
	}
	return nil
}

// replicate stores a batch on all replicas, and ends its jobs. It reports whether all have succeeded.
func (t *term) replicate(batch []*job, storedLocally func()) bool {
	var items []appdata.Item
	for _, j := range batch {
		items = append(items, j.Items...)
	}
	r := t.newRound(t.beginStore(items))
	r.onLocalResult = storedLocally
	err := r.run()
	if errors.Is(err, errRejected) && len(batch) > 1 {
		// The cause is probably one item, such as a key that is too long. It must not fail the others.
		half := len(batch) / 2
		firstOK := t.replicate(batch[:half], storedLocally)
		secondOK := t.replicate(batch[half:], storedLocally)
		return firstOK && secondOK
	}
	if err == nil {
		err = r.checkMinInSync()
	}
	if err != nil {
		err = fault.UnknownWrite{Cause: err}
	}
	for _, j := range batch {
		j.done <- err
	}
	return err == nil
}

// beginStore marks the keys of items as dirty, and returns the request that stores them.
func (t *term) beginStore(items []appdata.Item) follower.Request {
	req := follower.Request{Op: follower.OpStore, Items: appdata.Latest(items), Clean: t.dirty.isEmpty()}
	for _, item := range req.Items {
		t.dirty.add(item.Key)
	}
	return req
}

// fitInBatch returns how many of the first items fit into one batch, which is at least one.
func fitInBatch(items []appdata.Item) int {
	size := 0
	for i, item := range items {
		size += item.Size()
		if i == appdata.MaxItems || i > 0 && size > appdata.BatchBytes {
			return i
		}
	}
	return len(items)
}
