package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
)

// A value that has expired counts as absent at once, but it stays in the storage until a log entry
// deletes it. A request that reads such a value deletes it. Package expiry finds those that no
// request reads, and this file connects that package to the replicas.

const (
	// expireBatch is the maximum number of deletions in one log entry.
	expireBatch = 256
	// timerMemory is the node's memory for remembering exactly which keys in the storage expire
	// within the next minute. Package expiry finds the keys that do not fit by reading the storage.
	timerMemory = 16 << 20
	// busyTables says when deletions in the background slow down, because the storage is behind
	// with committed writes. These wait in memory, each in a [table], and busyTables is a multiple
	// of the normal limit for the size of all tables. Writes of clients are held back at
	// [maxTables] times that limit. The deletions slow down earlier, to leave the remaining room to
	// clients.
	busyTables = 0.75 * maxTables
)

// expiryNode implements [expiry.Node].
type expiryNode struct{ *Node }

func (n expiryNode) Now() uint64 { return n.clock.Now() }

func (n expiryNode) Changed() <-chan struct{} { return n.engine.Changed() }

func (n expiryNode) Busy() bool { return n.applier.exceeds(&n.applier.all, busyTables) }

func (n expiryNode) Partitions() (all []expiry.Partition) {
	for r := range n.All() {
		all = append(all, expiryPartition{r})
	}
	return all
}

func (n expiryNode) Class(key string) string {
	if class := n.listeners.expiryClass.Load(); class != nil {
		return (*class)(key)
	}
	return ""
}

// expiryPartition implements [expiry.Partition].
type expiryPartition struct{ *Replica }

func (p expiryPartition) Schedule() *expiry.Schedule { return p.expiries }

func (p expiryPartition) Expiries(from, to []byte, f func(key []byte, expires uint64) bool) error {
	return p.node.storage.Expiries(p.ID(), from, to, f)
}

func (p expiryPartition) Unstored(key []byte) bool {
	_, ok := p.overlay.item(key)
	return ok
}

func (p expiryPartition) Delete(ctx context.Context, keys [][]byte) (wait func() error) {
	if err := p.Admit(command.Needs{Writes: true}); err != nil {
		return func() error { return err }
	}
	var waits []func() error
	for some := range slices.Chunk(keys, expireBatch) {
		waits = append(waits, p.beginSweep(ctx, some))
	}
	return func() (err error) {
		for _, wait := range waits {
			err = errors.Join(err, wait())
		}
		return err
	}
}

// beginSweep appends one entry that deletes those keys that have expired. The caller must call
// wait, which waits for the commit.
func (r *Replica) beginSweep(ctx context.Context, keys [][]byte) (wait func() error) {
	return r.beginPlan(ctx, command.Sweep(keys).Plan())
}

// beginPlan starts a request that comes from the store itself and not from a client, and appends
// its entry. The caller must call wait, which waits for the commit and returns any error.
func (r *Replica) beginPlan(ctx context.Context, plan command.Plan) (wait func() error) {
	t := task.New()
	var attempt Attempt
	err := attempt.Start(r, Job{Context: ctx, Deadline: time.Now().Add(CommitTimeout), Task: t, Plan: &plan})
	return func() error {
		defer t.Close()
		if err == nil {
			_, err = attempt.Finish()
		}
		return err
	}
}

// deleteExpired deletes those of the keys that have expired. It waits until everything that it has
// appended or seen is committed.
func (r *Replica) deleteExpired(ctx context.Context, keys [][]byte) error {
	for some := range slices.Chunk(keys, expireBatch) {
		if err := r.beginSweep(ctx, some)(); err != nil {
			return err
		}
	}
	return nil
}
