package route

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// recoverTransactions completes the transactions whose coordinators have stopped, for example in a crash.
// Ten times a second, it checks each partition that this node leads, until the context ends.
func (rt *Router) recoverTransactions(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	var recovering sync.Map // the replicas that have a goroutine in running
	ticker := time.NewTicker(txn.TickEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for r := range rt.replicas.All() {
			if !tick(r) {
				continue
			}
			if _, busy := recovering.LoadOrStore(r, true); busy {
				continue
			}
			running.Go(func() {
				defer recovering.Delete(r)
				rt.recoverPartition(ctx, r)
			})
		}
	}
}

// tick calls [txn.Table.Tick] if this node leads the replica's partition. It reports whether the partition
// may have transactions to complete.
func tick(r *replica.Replica) (due bool) {
	if r.Serving() == 0 {
		return false
	}
	table := r.LoadedTransactions()
	if table == nil {
		return true // an earlier primary may have left transactions behind
	}
	return table.Tick()
}

func (rt *Router) recoverPartition(ctx context.Context, r *replica.Replica) {
	caller := Client{}.NewCaller(ctx)
	defer caller.Task.Close()
	table, err := r.Transactions(caller.Task)
	if err != nil {
		return // the partition's requests get the same error, and report it
	}
	r.Lock()
	_, _, err = r.Last(table.Epoch())
	committed := r.Committed()
	r.Unlock()
	if err != nil {
		return
	}
	sender := rt.newSender(caller, r, time.Now().Add(readTimeout))
	table.Recover(sender, committed)
	sender.close()
}

// stuckTransactions returns how many transactions have kept keys of this node's primaries locked
// for more than a second.
func (rt *Router) stuckTransactions() float64 {
	count := 0
	for r := range rt.replicas.All() {
		if table := r.LoadedTransactions(); table != nil {
			count += table.Stuck()
		}
	}
	return float64(count)
}
