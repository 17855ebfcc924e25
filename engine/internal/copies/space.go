package copies

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// withSpace calls write when the disk has space for the copy, and again after ErrNoSpace. If
// the disk of the node that holds a snapshot for the copy fills meanwhile, it gives up.
func (c *copying) withSpace(ctx context.Context, holder string, write func() error) error {
	defer c.unwritten("")
	for {
		err := c.checkSpace()
		if err == nil {
			err = write()
		}
		if !errors.Is(err, ErrNoSpace) || c.manager.node.DiskFull(holder) {
			return err
		}
		c.unwritten(err.Error())
		if err := sleep.For(ctx, flushEvery); err != nil {
			return err
		}
	}
}

// checkSpace returns an error if the copy would use the disk space that writes
// need. An urgent copy may use it, because writes wait for that copy.
func (c *copying) checkSpace() error {
	if c.standing().Urgent {
		return nil
	}
	free, err := c.manager.storage.Free()
	if err != nil {
		return err
	}
	if free < c.manager.reserve {
		return fmt.Errorf("%w: %d bytes are free on the disk of %s, and migrations must leave %d free: free up space, or move the replica elsewhere",
			ErrNoSpace, free, c.member.Node, c.manager.reserve)
	}
	return nil
}

// outdatedAfter is how long a copy may wait for disk space before its old data are deleted.
const outdatedAfter = 20 * time.Second

// DiscardOutdated deletes the data of replicas that have no disk space to catch up, if at
// least two others are complete. Deletions do not reach such a replica, so nothing else would
// free its space. The node calls it regularly, always from the same goroutine.
func (m *Manager) DiscardOutdated() {
	cluster := m.node.Map()
	for _, c := range m.all() {
		p := &cluster.Partitions[c.partition]
		c.mu.Lock()
		// Without any free space, the storage cannot even record the deletion.
		waits := m.node.CanDelete() && (m.node.RefusesEntries() || c.facts.Unwritten != "")
		c.mu.Unlock()
		switch old, _ := m.storage.Checkpoint(c.partition); {
		case !waits || old.Sum.Count == 0 || p.IsInSync(clusterkit.Member(c.member)) || Complete(cluster, p) < max(2, cluster.Config.MinInSync):
			c.outdatedSince = time.Time{}
		case c.outdatedSince.IsZero():
			c.outdatedSince = time.Now()
		case time.Since(c.outdatedSince) > outdatedAfter:
			m.storage.MarkCorrupt(c.partition, old.Generation, "the copy is outdated, and the disk has no space to bring it up to date")
		}
	}
}
