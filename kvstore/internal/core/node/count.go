package node

import (
	"bytes"
	"context"
	"errors"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// maxExactCount is the number of keys up to which a partition deletes its expired values
// before it is counted. In larger partitions, they count until the expirer has deleted them.
const maxExactCount = 4096

// CountKeys returns the number of keys of a database in each partition that this node serves as the
// primary. A count includes every write that was acknowledged before the call. It is -1 if
// the storage cannot give it, for example on a full disk. Partitions that were not counted in
// time are absent.
func (n *Node) CountKeys(ctx context.Context, database int) map[int]int64 {
	counts := map[int]int64{}
	m := n.Map()
	if m == nil {
		return counts
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for i := range m.Partitions {
		r := n.replica(uint32(i))
		if r == nil || r.Serving() == 0 {
			continue
		}
		wg.Go(func() { // so that the applier stores the tables of all partitions together
			defer n.recoverRequest(func(error) {}) // the partition gets no count
			keys, err := r.countKeys(ctx, command.SpaceOf(database))
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				counts[i] = keys
			} else if !errors.Is(err, engine.ErrNotServing) && ctx.Err() == nil {
				counts[i] = -1
			}
		})
	}
	wg.Wait()
	return counts
}

func (r *replica) countKeys(ctx context.Context, space byte) (int64, error) {
	clock, epoch, err := r.Settle(ctx, nil)
	if err != nil {
		return 0, err
	}
	keys, err := r.countCommitted(ctx, space)
	if err == nil && keys > 0 && keys <= maxExactCount && r.expiries.Overdue(clock) {
		keys, err = r.countUnexpired(ctx, space, keys, clock)
	}
	if err != nil {
		return 0, err
	}
	return keys, r.ConfirmPrimary(ctx, epoch)
}

// countCommitted moves the committed writes to the storage, and counts the keys there.
func (r *replica) countCommitted(ctx context.Context, space byte) (int64, error) {
	if r.node.DiskFull() && r.overlay.newest() != nil {
		return 0, engine.ErrNoSpace
	}
	if err := r.node.applier.catchUp(ctx, r); err != nil {
		return 0, err
	}
	return r.node.storage.Count(ctx, r.ID(), space)
}

// countUnexpired deletes the expired ones among the stored keys, and counts the rest.
func (r *replica) countUnexpired(ctx context.Context, space byte, stored int64, clock uint64) (int64, error) {
	// The limit leaves room for keys that were stored since.
	var expired [][]byte
	limit := 2 * stored
	err := r.node.storage.Expiries(r.ID(), []byte{space}, []byte{space + 1}, func(key []byte, expires uint64) bool {
		if expires != 0 && expires <= clock {
			expired = append(expired, bytes.Clone(key))
		}
		limit--
		return limit > 0
	})
	if err == nil {
		err = r.DeleteExpired(ctx, expired)
	}
	if err != nil {
		return 0, err
	}
	return r.countCommitted(ctx, space)
}
