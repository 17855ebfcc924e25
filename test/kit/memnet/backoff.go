package memnet

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// The intervals after which Linux repeats a packet. Each is twice the one before.
var (
	dataBackoff = sleep.Backoff{Min: 200 * time.Millisecond, Max: 2 * time.Minute}
	dialBackoff = sleep.Backoff{Min: time.Second, Max: 2 * time.Minute}
)

// UseBackoff makes data and dials that a fault has dropped wait for their next repetition, even if
// the fault ends earlier.
func (n *Network) UseBackoff() { n.change(func() { n.backoff = true }) }

// noteDrop records when a fault first drops what this end sends. The caller holds the lock.
func (c *conn) noteDrop() {
	n := c.host.network
	if n.backoff && c.droppedAt.IsZero() && n.dropped(c.out, c.server) {
		c.droppedAt = time.Now()
	}
}

// retransmit schedules the arrival of dropped data if their fault has ended. The caller holds the lock.
func (c *conn) retransmit() {
	if c.droppedAt.IsZero() || c.host.network.dropped(c.out, c.server) {
		return
	}
	at := c.droppedAt
	for interval := dataBackoff.Min; at.Before(time.Now()); interval = dataBackoff.Next(interval) {
		at = at.Add(interval)
	}
	c.peer.incoming.heldUntil = at
	c.droppedAt = time.Time{}
}

// repeatDial waits until a repetition of the first packet of a connection gets through, or until the
// context or the host ends. The caller holds the lock, and wakes the dials when the context ends.
func (h *Host) repeatDial(ctx context.Context, there way) {
	n := h.network
	wanted := func() bool { return ctx.Err() == nil && !h.down }
	for interval := dialBackoff.Min; wanted() && n.dropsDial(there); interval = dialBackoff.Next(interval) {
		due := time.Now().Add(interval)
		timer := time.AfterFunc(interval, n.wakeDials)
		for wanted() && time.Now().Before(due) {
			n.changed.Wait()
		}
		timer.Stop()
	}
}

func (n *Network) dropsDial(there way) bool {
	if !n.backoff || n.hosts[there.to] == nil {
		return false
	}
	return n.dropped(there, there.to) || n.dropped(there.back(), there.to)
}
