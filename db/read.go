package db

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/db/latecommit"
)

// slowRead is the time after which the primary checks whether the other replicas read faster.
const slowRead = time.Second

// read returns the item of a key from the storage of this node. It runs in the goroutine of the
// caller, and normally sends no message.
func (t *term) read(ctx context.Context, req request) (appdata.Item, error) {
	ctx, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	if req.Owner != 0 {
		if err := t.reservations.acquire(ctx, req.Key, req.Owner); err != nil {
			return appdata.Item{}, err
		}
	}
	item, doubt, err := t.readClean(ctx, req.Key)
	if err == nil && doubt.MayHaveCaused(item) {
		item, err = t.readLateCommit(ctx, item)
	}
	if err != nil {
		t.reservations.release(req.Key, req.Owner)
		return appdata.Item{}, err
	}
	return item, nil
}

// readClean returns the item of a key, and the failed writes that may have changed it. It reads again
// after a repair, which may have replaced the item with that of another replica.
func (t *term) readClean(ctx context.Context, key string) (appdata.Item, latecommit.Doubt, error) {
	for {
		repairs := t.dirty.repairs.Load()
		doubt, _ := t.host.Guard.Lookup(t.partition.ID, key)
		item, err := t.readOnce(ctx, key)
		if err != nil || t.dirty.repairs.Load() == repairs {
			return item, doubt, err
		}
	}
}

func (t *term) readOnce(ctx context.Context, key string) (appdata.Item, error) {
	if err := t.awaitReplicas(ctx, t.dirty.known); err != nil {
		return appdata.Item{}, err
	}
	item, err := t.get(ctx, key)
	if err != nil {
		return item, err
	}
	// The lease is checked after the read, so no other primary can have written before it.
	if !t.host.IsPrimary(t.partition) {
		return item, errNotPrimary
	}
	// The value may be that of a write which only this node has. A failover would undo it.
	if clean := t.dirty.whenClean(key); clean != nil {
		return item, t.awaitReplicas(ctx, clean)
	}
	return item, nil
}

func (t *term) awaitReplicas(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return t.dirty.explain(errors.New("the replicas have not confirmed the last write yet"))
	}
}

// get reads a key from the storage of this node, and tells the term if that fails or hangs.
func (t *term) get(ctx context.Context, key string) (appdata.Item, error) {
	suspect := func() { t.reportUnreadable(key) }
	item, err := follower.Detached(ctx, t.host, func() (appdata.Item, error) {
		defer time.AfterFunc(slowRead, suspect).Stop()
		return t.timedGet(ctx, t.partition.Index, key)
	})
	if err != nil {
		suspect()
		return item, err
	}
	return item, checkVersion(key, item.Version, t.nextVersion())
}

// reportUnreadable asks the term to check whether the other replicas can read a key. It does not block.
func (t *term) reportUnreadable(key string) {
	select {
	case t.unreadable <- key:
	default:
	}
}
