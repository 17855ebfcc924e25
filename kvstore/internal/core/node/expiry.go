package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/expiry"
)

// A value that has expired counts as absent, but watches hear of that only when it is deleted.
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

func (n expiryNode) Busy() bool { return n.applier.all.exceeds(busyTables) }

func (n expiryNode) Partitions() (all []expiry.Partition) {
	if m := n.Map(); m != nil {
		for i := range m.Partitions {
			if r := n.replica(uint32(i)); r != nil {
				all = append(all, expiryPartition{r})
			}
		}
	}
	return all
}

// Group gives each watched prefix a group of its own.
func (n expiryNode) Group(encoded string) string {
	if _, key, ok := command.SplitKey([]byte(encoded)); ok {
		if prefix, watched := n.changes.Watched(key); watched {
			return encoded[:1+len(prefix)]
		}
	}
	return ""
}

// expiryPartition implements [expiry.Partition].
type expiryPartition struct{ *replica }

func (p expiryPartition) Schedule() *expiry.Schedule { return p.expiries }

func (p expiryPartition) Expiries(from, to []byte, f func(key []byte, expires uint64) bool) error {
	return p.node.storage.Expiries(p.ID(), from, to, f)
}

func (p expiryPartition) Unstored(key []byte) bool {
	_, ok := p.overlay.item(key)
	return ok
}

func (p expiryPartition) Delete(ctx context.Context, keys [][]byte) (wait func() error) {
	if err := p.admit(&command.Plan{Writes: true}); err != nil {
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
func (r *replica) beginSweep(ctx context.Context, keys [][]byte) (wait func() error) {
	var x execution
	by, sweep := Request{}.caller(ctx), command.Sweep(keys)
	err := x.begin(r, by, &sweep, time.Now().Add(commitTimeout), false, nil)
	return func() error {
		defer by.Task.Close()
		if err == nil {
			_, err = x.finish(by)
		}
		return err
	}
}

// DeleteExpired implements [scan.Replica].
func (r *replica) DeleteExpired(ctx context.Context, keys [][]byte) error {
	for some := range slices.Chunk(keys, expireBatch) {
		if err := r.beginSweep(ctx, some)(); err != nil {
			return err
		}
	}
	return nil
}
