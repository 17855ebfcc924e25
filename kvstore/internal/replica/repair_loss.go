package replica

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// AcceptLoss gives up the corrupt data that no replica of a partition can repair. It is idempotent.
// After [engine.ErrNotServing], the caller must repeat it on the next primary.
func (n *Node) AcceptLoss(ctx context.Context, partition uint32) error {
	if err := n.engine.AcceptLoss(ctx, partition); err != nil {
		return err
	}
	r := n.Replica(int(partition))
	if r == nil {
		return engine.ErrNotServing
	}
	return r.finishWithoutLostPieces(ctx)
}

// finishWithoutLostPieces unlocks the keys of large requests whose staged writes are partly lost.
func (r *Replica) finishWithoutLostPieces(ctx context.Context) error {
	t := task.New()
	defer t.Close()
	table, err := r.Transactions(t)
	if err != nil {
		return err
	}
	finished := table.SkipLostPieces()
	began := time.Now()
	for !finished() {
		if r.Serving() != table.Epoch() {
			return engine.ErrNotServing
		}
		if time.Since(began) > txn.LargeTimeout {
			return errors.New("a large request still locks keys: make all other partitions available, and retry")
		}
		if err := sleep.For(ctx, txn.TickEvery); err != nil {
			return err
		}
	}
	return nil
}
