package route

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file lets a request outlast a change of its primary. After a planned handover the old primary is healthy,
// and tells for each request whether it was executed. But for a large request that may take seconds.

// primaryChanged reports whether the call's partition has entered a later epoch since the attempt began.
func (c *call) primaryChanged() bool {
	return c.router.cluster.Map().Partitions[c.partition].Epoch > c.route.Partition.Epoch
}

// abandonsOldPrimary reports whether a forwarded request should stop waiting for a node that is no longer the
// primary, and so may never respond. A write then has an unknown outcome, so it waits while that node is healthy.
// Anything else can be retried.
func (c *call) abandonsOldPrimary() bool {
	if !c.primaryChanged() {
		return false
	}
	if c.remote.deposedAt.IsZero() {
		c.remote.deposedAt = time.Now()
	}
	if time.Since(c.remote.deposedAt) < engine.DeposedGrace {
		return false
	}
	if c.remote.idempotent {
		return true
	}
	old := c.router.cluster.Map().Node(c.route.Primary.ID)
	if old == nil || !old.Alive {
		// A decommissioned node leaves the map, and still responds to the large requests in its queue.
		return !c.remote.slow || c.remote.conn.Silent()
	}
	// Megabytes of large requests can delay the pings on their connection.
	return !c.remote.slow && c.remote.conn.Silent()
}

// acrossHandover makes an attempt that may take long. If that fails because the primary has changed, it makes sure
// that the call is retried, and that the attempt has not used up the time to find the new primary.
func (c *call) acrossHandover(attempt func() error) error {
	began := time.Now()
	err := attempt()
	if err == nil {
		return nil
	}
	changed := c.primaryChanged()
	// The error may arrive before the new map.
	if changed || errors.Is(err, api.ErrNotPrimary) || errors.Is(err, engine.ErrNotServing) {
		c.route.Extend(time.Since(began))
	}
	if changed {
		return remoteError(err) // for example, the participants have released the locks of the old coordinator
	}
	return err
}
