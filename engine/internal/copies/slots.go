package copies

import (
	"context"
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

// acquireSlot is the admission control for copies. It waits for a slot of the semaphore that limits how
// many this node receives at once, and for the end of a pause. It returns at once if the copy already has
// a slot.
func (c *copying) acquireSlot(ctx context.Context) error {
	if c.hasSlot {
		return nil
	}
	err := c.manager.slots.Acquire(ctx, migration.Waiter{
		Standing: c.standing,
		Changed:  c.manager.node.Changed,
		Queued: func(limit, ahead int) {
			c.note(func(f *migration.Facts) { f.Limit, f.Ahead = limit, ahead })
		},
	})
	if err != nil {
		return err
	}
	c.hasSlot = true
	c.note(func(f *migration.Facts) { f.Slot = true })
	return nil
}

// releaseSlot returns the copy's slot, if it has one.
func (c *copying) releaseSlot() {
	if !c.hasSlot {
		return
	}
	c.hasSlot = false
	c.note(func(f *migration.Facts) { f.Slot = false })
	c.manager.slots.Release()
}

// fetchWhenFree is like fetch, but waits up to busyDelay for a busy source. It retries whenever
// that source has finished another snapshot for this node, so that the source's slot is not idle.
func (c *copying) fetchWhenFree(ctx context.Context, w wantedSnapshot) error {
	defer c.note(func(f *migration.Facts) { f.Busy = false })
	err := c.fetch(ctx, w)
	timeout := time.After(busyDelay)
	for errors.Is(err, errBusy) {
		c.note(func(f *migration.Facts) { f.Busy = true })
		select {
		case <-ctx.Done():
			return err
		case <-timeout:
			return err
		case <-c.sourceFreed:
		}
		c.note(func(f *migration.Facts) { f.Busy = false })
		err = c.fetch(ctx, w)
	}
	return err
}

// announceFreed wakes one of the copies that have found a source busy.
func (m *Manager) announceFreed(source string) {
	for _, c := range m.all() {
		c.mu.Lock()
		waits := c.facts.Busy && c.facts.Source == source
		c.mu.Unlock()
		if !waits {
			continue
		}
		select {
		case c.sourceFreed <- struct{}{}:
			return
		default:
		}
	}
}
