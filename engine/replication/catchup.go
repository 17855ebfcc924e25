package replication

import (
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// minReadTime is the [readBudget] of a frame on a fast link.
const minReadTime = 500 * time.Microsecond

// readBudget limits the time that one frame spends on disk reads for replicas that catch up. All
// partitions share the connection to a peer, so their writes wait for these reads.
type readBudget struct {
	sender *Sender
	left   time.Duration
	// lastRead is the partition of the last read, if hasRead is set.
	lastRead uint32
	hasRead  bool
	// postponed is set if any partition must wait for the next frame, and interrupted if lastRead must.
	postponed, interrupted bool
}

// newReadBudget returns the budget for the next frame. On a saturated link, reads may take as long as
// sending does. Otherwise a replica might never catch up there.
func (s *Sender) newReadBudget(mayWait bool) readBudget {
	if !mayWait {
		return readBudget{sender: s}
	}
	return readBudget{sender: s, left: max(minReadTime, s.writeTime)}
}

// next reads the next message of a partition, or leaves it for the next frame.
func (b *readBudget) next(part uint32) (m partition.Message, ok bool) {
	s := b.sender
	if b.left <= 0 {
		b.postpone(part)
		return m, false
	}
	began := time.Now()
	m, _, ok = s.source.Next(part, s.to, true)
	b.left -= time.Since(began)
	b.lastRead = part
	b.hasRead = true
	return m, ok
}

func (b *readBudget) postpone(part uint32) {
	b.postponed = true
	if b.hasRead && part == b.lastRead {
		b.interrupted = true
		return
	}
	b.sender.keep(part)
}

// end reports whether reads are left for the next frame. The partition that has used up this budget
// comes last there, so that all take turns.
func (b *readBudget) end() (left bool) {
	if b.interrupted {
		b.sender.keep(b.lastRead)
	}
	return b.postponed
}
