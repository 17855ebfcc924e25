package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/expiry"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// A value that has expired counts as absent, but the log shows that only when it is deleted.
// Reading it deletes it. This file connects package expiry, which finds the others.

const (
	// expireBatch is the maximum number of deletions in one log entry.
	expireBatch = 256
	// timerMemory is the memory for the timers of stored keys that expire soon.
	timerMemory = 16 << 20
	// busyTables is the multiple of the limits for tables from which a wave of expiries slows
	// down, before the writes of clients are held back.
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

// beginPlan does the same for any plan of the store itself.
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
