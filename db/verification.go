package db

import (
	"context"
	"time"
)

// betweenBatches is [follower.Host.BetweenBatches]. After the function, the term repairs the dirty keys
// as usual. That includes the learners, which a verification leaves out.
func (db *DB) betweenBatches(ctx context.Context, partition int, change func(markDirty func(key string))) error {
	return db.retry(ctx, func(time.Duration) error {
		t := db.term(partition)
		if t == nil {
			return errNotPrimary
		}
		done := make(chan struct{})
		run := func() {
			defer close(done)
			change(t.dirty.add)
		}
		select {
		case t.verifications <- run:
			<-done
			return nil
		case <-t.ctx.Done():
			return errNotPrimary
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}
