package virtual

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

const (
	minNodes = 3
	maxNodes = 24
	// maxCompoundNodes is lower, because a compound campaign restarts all nodes several times.
	maxCompoundNodes = 7
	// spareNodes is how many nodes may join beyond the first ones.
	spareNodes = 2
)

// shape is the cluster of a campaign before any fault.
type shape struct {
	nodes, partitions int
	copies, minInSync int
	zones             []string
	// secure gives the cluster a token and a user, so that all traffic uses TLS.
	secure bool
	// linkDelay and diskDelay keep messages and writes under way when a fault begins.
	linkDelay, diskDelay time.Duration
	// slowCopies makes the copy of a partition last long enough for a fault to hit it.
	slowCopies bool
	// longDelay makes the re-replication delay longer than all faults. Otherwise some start a rebalance.
	longDelay bool
	// backoff makes connections as slow to recover from a cut as those of Linux.
	backoff bool
	// drift lets each clock run as much too fast or too slow as leases allow.
	drift    bool
	episodes int
	// compound begins each episode with one of [compoundFaults], and ends the campaign with a [disaster].
	compound bool
	// shortWAL makes nodes drop their WAL early, so that new replicas need snapshots.
	shortWAL bool
	// resized is set if the seed has not chosen the number of nodes.
	resized bool
}

// chooseShape prefers small clusters, which are cheap and reach their limits soonest.
func chooseShape(rng *rand.Rand) shape {
	s := shape{
		partitions: oneOf(rng, 2, 4, 4, 8, 16),
		copies:     oneOf(rng, 1, 2, 3, 3, 3, 3, 3, 3, 3, 3),
		secure:     rng.IntN(12) == 0,
		linkDelay:  oneOf(rng, 0, 200*time.Microsecond, time.Millisecond, 5*time.Millisecond),
		diskDelay:  oneOf(rng, 0, time.Millisecond, 4*time.Millisecond),
		slowCopies: rng.IntN(3) == 0,
		episodes:   2 + rng.IntN(2),
	}
	s.minInSync = min(2, s.copies)
	switch draw := rng.IntN(100); {
	case draw < 65 || s.copies == 1:
		s.nodes = minNodes
	case draw < 90:
		s.nodes = 4 + rng.IntN(2)
	case draw < 98:
		s.nodes = 6 + rng.IntN(4)
	default:
		s.nodes = oneOf(rng, 12, 16, maxNodes)
		s.partitions = 32
		s.episodes = 2
	}
	if rng.IntN(3) == 0 {
		s.zones = []string{"a", "b", "c"}
	}
	s.backoff = rng.IntN(2) == 0
	s.drift = rng.IntN(2) == 0
	return s
}

// isCompound reports whether a seed belongs to every second hundred: 101 to 200, 301 to 400, and so on.
func isCompound(seed uint64) bool { return (seed-1)/100%2 == 1 }

// makeCompound adapts the shape to faults that hit several replicas of a partition.
func (s *shape) makeCompound(rng *rand.Rand) {
	s.compound = true
	s.shortWAL = rng.IntN(4) > 0
	s.copies = max(s.copies, 2)
	s.minInSync = 2
	s.nodes = min(s.nodes, maxCompoundNodes)
	s.episodes-- // the disaster replaces one
}

// resize gives the cluster another number of nodes, and enough partitions for all of them.
func (s *shape) resize(nodes int) {
	s.resized = true
	s.nodes = nodes
	s.partitions = 32
	s.copies = max(s.copies, 2)
	s.minInSync = 2
}

// capacity is the most nodes that the cluster may have.
func (s shape) capacity() int { return min(s.nodes+spareNodes, maxNodes) }

// reReplicationDelay is how long a node that is down keeps its replicas.
func (s shape) reReplicationDelay() time.Duration {
	if s.longDelay {
		return clusterkit.DefaultReReplicationDelay
	}
	return clustertest.ReReplicationDelay
}

func (s shape) String() string {
	text := fmt.Sprintf("%d nodes, %d partitions, replication factor %d, links of %s, disks of %s",
		s.nodes, s.partitions, s.copies, s.linkDelay, s.diskDelay)
	if len(s.zones) > 0 {
		text += fmt.Sprintf(", %d zones", len(s.zones))
	}
	if s.slowCopies {
		text += ", slow copies"
	}
	if s.longDelay {
		text += ", a long re-replication delay"
	}
	if s.shortWAL {
		text += ", a short WAL"
	}
	if s.backoff {
		text += ", TCP backoff"
	}
	if s.drift {
		text += ", drifting clocks"
	}
	if s.secure {
		text += ", TLS"
	}
	return text
}
