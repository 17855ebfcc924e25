package copies

import (
	"context"

	"github.com/skshohagmiah/clusterkit/internal/migration"
)

// acquireSlot waits for a slot, and for the end of a pause. It returns at once if
// the copy already has a slot.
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
