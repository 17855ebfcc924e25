package watch

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// subscription is the place of a watch in the hub. The lock of the hub guards its fields.
type subscription struct {
	prefix string
	// partitions are sorted, and each has a segment.
	partitions []int
	segments   []segment
	queued     int
	renew      bool
	wake       chan struct{} // one slot
}

// segment has all changes with a prefix in one partition, after one position and through another.
// from is zero until the subscription has joined the partition. to is zero while the segment grows.
type segment struct {
	from, to partition.Position
	changes  [][]api.Change
}

func (s *segment) open() bool { return s.from.Epoch != 0 && s.to.Epoch == 0 }

// growing returns the segment of a partition if it takes changes, or else nil.
func (s *subscription) growing(id int) *segment {
	if i, ok := slices.BinarySearch(s.partitions, id); ok && s.segments[i].open() {
		return &s.segments[i]
	}
	return nil
}

// interrupt ends the segment of a partition. The next one will begin at a later position.
func (s *subscription) interrupt(id int, at partition.Position) {
	if seg := s.growing(id); seg != nil {
		seg.to = at
		signal(s.wake)
	}
}

// delivery is what a watch takes from the hub.
type delivery struct {
	// segments has one for each partition of the watch. It is zero for those not yet joined.
	segments []segment
	// joining is closed when the watch should try again to join. It is nil if it has joined all.
	joining <-chan struct{}
	// renew is set if the cursor has aged by many writes.
	renew bool
	heard time.Time
}

// take ends the segments of a subscription, appends them to dst, and begins the next ones.
func (h *hub) take(s *subscription, dst []segment) delivery {
	h.mu.Lock()
	defer h.mu.Unlock()
	d, since := delivery{segments: dst, renew: s.renew, heard: h.heard}, h.topics[s.prefix].since
	for i, id := range s.partitions {
		p, seg, next := h.parts[id], s.segments[i], segment{}
		if p.version >= since {
			next.from = p.at
		}
		switch {
		case seg.open():
			seg.to = p.at
		case seg.from == (partition.Position{}):
			seg = segment{from: next.from, to: next.from}
		default:
			signal(s.wake) // the next segment shows the gap
		}
		if next.from == (partition.Position{}) {
			d.joining = h.ready.Next()
		}
		d.segments, s.segments[i] = append(d.segments, seg), next
	}
	s.queued, s.renew = 0, false
	return d
}
