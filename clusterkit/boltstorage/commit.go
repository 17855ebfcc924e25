package boltstorage

import (
	"context"
	"slices"
	"sync"

	"go.etcd.io/bbolt"
)

// groupBytes is the size at which a group takes no more writes. It bounds the memory of a transaction.
const groupBytes = 8 << 20

// committer implements group commit. The writes that arrive during a commit form the next group,
// so a single writer never waits. It has no goroutine: one of the callers commits each group.
type committer struct {
	// update runs a function in a transaction, and commits it.
	update func(func(*bbolt.Tx) error) error
	// leader has one slot, for the caller that commits a group.
	leader chan struct{}

	mu    sync.Mutex
	queue []*write
}

// write is a call of commit that has no result yet.
type write struct {
	size  int
	apply func(*bbolt.Tx) error
	done  chan error
}

func newCommitter(update func(func(*bbolt.Tx) error) error) *committer {
	return &committer{update: update, leader: make(chan struct{}, 1)}
}

// commit runs apply in a transaction that other calls may share, and returns when that has ended.
// apply writes about size bytes. It is called again if a shared transaction is rolled back.
func (c *committer) commit(ctx context.Context, size int, apply func(*bbolt.Tx) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	w := &write{size: size, apply: apply, done: make(chan error, 1)}
	c.enqueue(w)
	for {
		select {
		case err := <-w.done:
			return err
		case <-ctx.Done():
			if c.withdraw(w) {
				return ctx.Err()
			}
			return <-w.done
		case c.leader <- struct{}{}:
			if len(w.done) == 0 {
				c.commitGroup(c.nextGroup())
			}
			<-c.leader
		}
	}
}

func (c *committer) enqueue(w *write) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = append(c.queue, w)
}

// withdraw removes a write from the queue. It returns false if the write is already in a group.
func (c *committer) withdraw(w *write) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.queue, w)
	if i < 0 {
		return false
	}
	c.queue = slices.Delete(c.queue, i, i+1)
	return true
}

func (c *committer) nextGroup() []*write {
	c.mu.Lock()
	defer c.mu.Unlock()
	count := 0
	for size := 0; count < len(c.queue) && size < groupBytes; count++ {
		size += c.queue[count].size
	}
	group := slices.Clone(c.queue[:count])
	c.queue = slices.Delete(c.queue, 0, count)
	return group
}

// commitGroup commits writes in one transaction. If that fails, it commits each half by itself, so
// that a bad write fails no other.
func (c *committer) commitGroup(group []*write) {
	err := c.update(func(tx *bbolt.Tx) error {
		for _, w := range group {
			if err := w.apply(tx); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil && len(group) > 1 {
		c.commitGroup(group[:len(group)/2])
		c.commitGroup(group[len(group)/2:])
		return
	}
	for _, w := range group {
		w.done <- err
	}
}
