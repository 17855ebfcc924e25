package watch

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// subscriber is the place of a watch in the hub. The lock of the hub guards its fields.
type subscriber struct {
	prefix string
	// partitions are sorted, and each has a segment.
	partitions []int
	segments   []segment
	// queued is the size of the changes in all segments.
	queued int
	// renew is set if the cursor has aged by many writes.
	renew bool
	wake  chan struct{} // one slot
}

// growing returns the segment of a partition if it takes changes, or else nil.
func (s *subscriber) growing(id int) *segment {
	i, ok := slices.BinarySearch(s.partitions, id)
	if !ok || !s.segments[i].grows() {
		return nil
	}
	return &s.segments[i]
}

// enqueue adds changes to the segment of a partition, if that grows.
func (s *subscriber) enqueue(id int, changes []api.Change, size int) {
	if seg := s.growing(id); seg != nil {
		seg.changes = append(seg.changes, changes)
		s.queued += size
		signal(s.wake)
	}
}

// interrupt ends the segment of a partition. The next one will begin at a later position.
func (s *subscriber) interrupt(id int, at partition.Position) {
	if seg := s.growing(id); seg != nil {
		seg.to = at
		signal(s.wake)
	}
}

// segment has all changes with a prefix in one partition, after one position and through another.
// from is unknown until the subscriber has joined the partition, and to while the segment grows.
type segment struct {
	from, to partition.Position
	changes  [][]api.Change
}

func (s *segment) grows() bool { return s.from.Epoch != 0 && s.to.Epoch == 0 }

// leavesGapAfter reports whether there may be changes between a position and the segment.
func (s *segment) leavesGapAfter(at partition.Position) bool {
	if at == s.from {
		return false
	}
	// Within one epoch, the numbers alone show that both positions are in the same log.
	return at.LSN < s.from.LSN || at.Epoch != s.to.Epoch
}

// changesAfter returns a copy of the list of the changes that follow a position in the segment.
func (s *segment) changesAfter(at partition.Position) []api.Change {
	changes := slices.Concat(s.changes...)
	if at == s.from {
		return changes
	}
	for len(changes) > 0 && lsnOf(changes[0]) <= at.LSN {
		changes = changes[1:]
	}
	return changes
}

// lsnOf returns the number of the entry that has made a change.
func lsnOf(c api.Change) uint64 {
	_, text, _ := strings.Cut(c.Version, ".")
	lsn, _ := strconv.ParseUint(text, 10, 64) // the primary has formatted it
	return max(lsn, c.Entry)
}

// delivery is what a watch takes from the hub.
type delivery struct {
	// segments has one for each partition of the watch. It is zero for those not yet joined.
	segments []segment
	// joining is closed when the watch should try again to join. It is nil if it has joined all.
	joining <-chan struct{}
	// renew is set if the cursor has aged by many writes.
	renew bool
	// heard is the time of the last answer of any primary.
	heard time.Time
}

// take ends the segments of a subscriber, appends them to dst, and begins the next ones.
func (h *hub) take(s *subscriber, dst []segment) delivery {
	h.mu.Lock()
	defer h.mu.Unlock()
	d := delivery{segments: dst, renew: s.renew, heard: h.heard}
	since := h.topics[s.prefix].since
	for i, id := range s.partitions {
		p := h.parts[id]
		var next segment
		if p.filterVersion >= since {
			next.from = p.at
		}
		if isUnknown(next.from) {
			d.joining = h.ready.Next()
		}

		taken := s.segments[i]
		switch {
		case taken.grows():
			taken.to = p.at
		case isUnknown(taken.from): // an empty segment tells the watch where it joins
			taken = segment{from: next.from, to: next.from}
		default: // it was interrupted, and the next segment shows the gap
			signal(s.wake)
		}
		d.segments = append(d.segments, taken)
		s.segments[i] = next
	}
	s.queued = 0
	s.renew = false
	return d
}
