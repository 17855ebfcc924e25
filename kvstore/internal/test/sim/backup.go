package sim

import (
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// backup is the result of [txn.Between]: the LSN of a snapshot of each partition.
type backup struct {
	lsns []uint64
}

// takeBackups takes one backup after another until the cluster heals.
func (c *cluster) takeBackups(t *task) {
	for i := 0; !c.healing; i++ {
		c.backUp(t, strconv.Itoa(i))
		t.delay(c.between(0, pick(c.world, time.Millisecond, 100*time.Millisecond)))
	}
}

// backUp takes the snapshots in any order, and at different times.
func (c *cluster) backUp(t *task, name string) {
	lsns := make([]uint64, len(c.parts))
	opened := false
	if c.trouble.large > 0 {
		c.holdLarge(t)
	}
	err := txn.Between(&sender{task: t, deadline: c.now + c.trouble.timeout}, len(c.parts), name, func() error {
		for _, part := range c.rng.Perm(len(c.parts)) {
			t.delay(c.between(0, pick(c.world, time.Millisecond, time.Millisecond, 50*time.Millisecond)))
			replies, err := t.ask(uint32(part), c.trouble.patience, false, snapshotLSN)
			if err != nil {
				return err
			}
			lsns[part] = uint64(replies[0].Result.Number)
		}
		opened = true
		return nil
	})
	switch {
	case err == nil:
		c.count(backups)
		c.backups = append(c.backups, backup{lsns})
	case c.trouble.calm && c.trouble.reserving == 0: // reservations can outlast a pause
		c.violate(Progress, "without faults, a backup ends with: %v", err)
	case opened:
		c.count(brokenPauses)
	}
}

// holdLarge waits for the large requests that are running. After a fault it gives up, and the backup goes
// on without a hold, because the pause alone must keep transactions whole.
func (c *cluster) holdLarge(t *task) {
	for deadline := c.now + c.trouble.timeout; c.now < deadline; {
		if !txn.IsBehindLarge(txn.HoldLarge(&sender{task: t, deadline: deadline}, len(c.parts))) {
			return
		}
	}
}

// snapshotLSN answers with the LSN of a snapshot. It waits at no barrier, because the pause alone
// must keep transactions whole.
func snapshotLSN(t *task, deadline time.Duration) ([]message.Reply, error) {
	epoch := t.node.servingEpoch()
	if epoch == 0 {
		return nil, errNotServing
	}
	lsn := t.node.committed
	if err := newEnv(t.node, t, deadline).Confirm(epoch); err != nil {
		return nil, err
	}
	return message.FromResults([]api.Result{{Number: int64(lsn)}}), nil
}
