package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// ballastBytes takes eight seconds to copy, at the rate of a campaign with slow copies.
	ballastBytes    = 8 * migration.MinBytesPerSecond
	ballastDatabase = 4
)

// writeBallast gives each partition a large value, so that no copy is instant.
func (c *campaign) writeBallast() {
	kv := c.client.Database(ballastDatabase)
	size := ballastBytes / c.shape.partitions
	if c.shape.compound {
		size /= 4 // writes may have to wait for an election, and then for a copy of all data
	}
	value := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // it cannot fail
	for partition := range c.shape.partitions {
		if _, err := kv.Set(c.t.Context(), c.shape.keyIn(partition, "ballast/"), value); err != nil {
			c.story.found(Unserved, "the ballast", "%v", err)
		}
	}
}

// watchPlacement reports a rebalance that starts before the re-replication delay can have passed.
// The cluster must be healthy at the call. The returned function ends the check, and is idempotent.
func (c *campaign) watchPlacement() (stop func()) {
	delay := time.Duration(float64(c.delayLeft()) / fastestClock)
	before := c.cluster.Map()
	ctx, cancel := context.WithTimeout(c.t.Context(), delay)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for sleep.For(ctx, probePause) == nil {
			if err := checkPlacement(before, c.cluster.Map()); err != nil {
				c.story.found(Rebalanced, "the cluster", "%v", err)
				return
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// delayLeft returns how long any node may be absent from now on without losing its replicas. The outages
// of a node add up, unless it has served for the whole delay in between. A short delay is waited out.
func (c *campaign) delayLeft() time.Duration {
	delay := c.shape.reReplicationDelay()
	if c.shape.longDelay || c.troubledFor == 0 {
		return max(0, delay-c.troubledFor)
	}
	<-time.After(delay + time.Second) // the leader reviews its map twice a second
	return delay
}

// checkPlacement returns an error if the plan has changed, or a replica was discarded. It ignores
// the missing, replayed or foreign map of a node that is starting.
func checkPlacement(before, now *clusterkit.Map) error {
	if now == nil || now.Version <= before.Version || now.ClusterUUID != before.ClusterUUID {
		return nil
	}
	sameShare := func(a, b clusterkit.Node) bool { return a.Weight == b.Weight && a.Draining == b.Draining }
	if !slices.EqualFunc(before.Nodes, now.Nodes, sameShare) {
		return nil // an operator's change from an earlier episode, whose outcome was unknown, has taken effect
	}
	for i, p := range now.Partitions {
		was := before.Partitions[i]
		if !slices.Equal(p.Desired, was.Desired) {
			return fmt.Errorf("the plan of %s has changed from %v to %v", p.ID, was.Desired, p.Desired)
		}
		for _, member := range was.InSync {
			if slices.Contains(was.Desired, member.Node) && !p.IsMember(member) && !wasRenumbered(&p, member) {
				return fmt.Errorf("the replica of %s on %s was discarded: %s", p.ID, member.Node, p.Reason)
			}
		}
	}
	return nil
}

// wasRenumbered reports whether a branch has given a replica a new incarnation, which keeps its data.
func wasRenumbered(p *clusterkit.Partition, was clusterkit.Member) bool {
	now, ok := p.MemberOf(was.Node)
	if !ok || now.Store != was.Store {
		return false
	}
	var previous uint64
	for _, b := range p.Branches {
		// A merged branch has only the version of the last one that it stands for.
		if now.Incarnation == b.Version || b.Merged && previous < now.Incarnation && now.Incarnation < b.Version {
			return true
		}
		previous = b.Version
	}
	return false
}
