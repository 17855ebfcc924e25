package route

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
)

// The keys in the home of a transaction need no locks. So a busy key is best there, and all
// transactions on it then meet on one node. The choice changes only the speed.

// chooseHome returns the home for a request whose keys are in several partitions.
func (c *call) chooseHome(m *clusterkit.Map, highest int) int {
	rt := c.router
	// The highest partition remembers the answer to an ID, and older nodes know no other home.
	if c.plan.Writes && (c.request.ID != nil || m.Protocol < protocol.Groups) {
		return highest
	}
	// A read stores nothing in its home, so it need not travel. Other nodes have chosen this one.
	staysHere := !c.plan.Writes || c.elsewhere == Refuse
	counts := c.plan.Writes && len(c.plan.Keys) <= maxCountedKeys

	best := homeChoice{partition: -1}
	for _, key := range c.plan.Keys {
		partition := int(rt.partitionOf(key))
		choice := homeChoice{
			local:     staysHere && m.Partitions[partition].Primary == rt.id,
			busy:      counts && rt.busyKeys.count(key, c.start),
			partition: partition,
		}
		if choice.beats(best) {
			best = choice
		}
	}
	if !best.local && staysHere {
		return highest
	}
	return best.partition
}

// homeChoice is a possible home. Its fields are in the order of their weight.
type homeChoice struct {
	local, busy bool
	partition   int
}

func (a homeChoice) beats(b homeChoice) bool {
	switch {
	case a.local != b.local:
		return a.local
	case a.busy != b.busy:
		return a.busy
	default:
		return a.partition > b.partition
	}
}

const (
	// maxCountedKeys is the size of the largest transaction whose keys are counted.
	maxCountedKeys = 16
	// A key is busy if busyUses transactions have followed each other within busyGap.
	busyUses = 3
	busyGap  = 250 * time.Millisecond
)

// busyKeys guesses which keys many transactions of this node use. It is safe for concurrent use.
type busyKeys struct {
	seed maphash.Seed

	mu sync.Mutex
	// slots are by the hashes of the keys. A key replaces another one unless that is busy.
	slots [512]keyUses
}

type keyUses struct {
	hash uint64
	uses int
	last time.Time
}

// count records that a transaction uses a key, and reports whether the key is busy.
func (b *busyKeys) count(key []byte, now time.Time) bool {
	hash := maphash.Bytes(b.seed, key)
	b.mu.Lock()
	defer b.mu.Unlock()
	slot := &b.slots[hash%uint64(len(b.slots))]
	recent := now.Sub(slot.last) < busyGap
	switch {
	case recent && slot.hash == hash:
		slot.uses = min(slot.uses+1, busyUses)
		slot.last = now
		return slot.uses == busyUses
	case !recent || slot.uses < busyUses:
		*slot = keyUses{hash: hash, uses: 1, last: now}
	}
	return false
}
