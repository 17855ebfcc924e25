package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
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
		if !errors.Is(err, ErrNoSpace) || c.node.space.rooms()[holder] > ForData {
			return err
		}
		c.unwritten(err.Error())
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(flushEvery):
		}
	}
}

// checkSpace returns an error if the copy would use the disk space that writes
// need. An urgent copy may use it, because writes wait for that copy.
func (c *copying) checkSpace() error {
	if c.standing().Urgent {
		return nil
	}
	free, err := c.node.storage.Free()
	if err != nil {
		return err
	}
	if free < copyReserve {
		return fmt.Errorf("%w: %d bytes are free on the disk of %s, and copies must leave %d free: free space, or move the copy elsewhere",
			ErrNoSpace, free, c.member.Node, copyReserve)
	}
	return nil
}

// outdatedAfter is how long a copy may wait for disk space before its old data are deleted.
const outdatedAfter = 20 * time.Second

// discardOutdated deletes the data of copies that have no disk space to catch up, if at
// least two others are complete. Deletions do not reach such a copy, so nothing else would
// free its space. Only the reconcile goroutine calls it.
func (n *Node) discardOutdated() {
	m := n.cluster.Map()
	for _, c := range n.migrations.all() {
		p := &m.Partitions[c.partition]
		c.mu.Lock()
		// Without any room, the storage cannot even record the deletion.
		waits := n.room() == ForDeletions || n.room() < noRoom && c.facts.Unwritten != ""
		c.mu.Unlock()
		switch old, _ := n.storage.Checkpoint(c.partition); {
		case !waits || old.Sum.Count == 0 || p.IsInSync(clusterkit.Member(c.member)) || completeCopies(m, p) < max(2, m.Config.MinInSync):
			c.outdatedSince = time.Time{}
		case c.outdatedSince.IsZero():
			c.outdatedSince = time.Now()
		case time.Since(c.outdatedSince) > outdatedAfter:
			n.storage.MarkCorrupt(c.partition, old.Generation, "the copy is outdated, and the disk has no space to bring it up to date")
		}
	}
}
