package txn

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// MaxGroupKeys and MaxGroupBytes limit the requests of a group, so that their effects usually fit
// into one log entry.
const (
	MaxGroupKeys  = 2048
	MaxGroupBytes = 512 << 10
)

// Waitlist makes groups of the transactions that one node coordinates. A transaction holds its keys
// for two commits. Those that want one of these keys meanwhile wait here, and then run as one.
//
// Safety does not depend on the waitlist, because every group takes locks. It is safe for concurrent use.
//
// Invariants:
//   - claimed has the keys that the running groups lock, if they have waited for their turn. Requests
//     on a key in their home need no group, because they share its commits anyway.
//   - wanted has at least the keys of the waiting submissions. No later submission begins a group with them.
//   - A submission that leaves before its group is sealed is never executed.
type Waitlist struct {
	start       func(*Group)
	partitionOf func(key []byte) uint32
	seed        maphash.Seed

	mu      sync.Mutex
	claimed map[uint64]*Group
	wanted  map[uint64]bool
	// waiting is in the order of arrival.
	waiting []*Submission
}

// NewWaitlist returns an empty waitlist. start makes another task pass the group to
// [Table.Coordinate] or [Group.Fail]. It must not block.
func NewWaitlist(start func(*Group), partitionOf func(key []byte) uint32) *Waitlist {
	return &Waitlist{
		start:       start,
		partitionOf: partitionOf,
		seed:        maphash.MakeSeed(),
		claimed:     map[uint64]*Group{},
		wanted:      map[uint64]bool{},
	}
}

// Join starts a submission now if its keys are free, and otherwise with the next group that has them.
func (w *Waitlist) Join(s *Submission) {
	for _, request := range s.Requests {
		s.bytes += message.RequestBytes(request.Request)
		for _, key := range request.Keys {
			hash := maphash.Bytes(w.seed, key)
			s.keys = append(s.keys, hash)
			if w.partitionOf(key) != s.Home {
				s.keysOutsideHome = append(s.keysOutsideHome, hash)
			}
		}
	}
	if len(s.Requests) == 1 && s.Requests[0].Extends { // the script stands for the keys that it will find
		s.keys = append(s.keys, maphash.Bytes(w.seed, s.Requests[0].FirstScript()))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begin(w.place(s, nil))
}

// StartAlone starts a submission now, and without others. It takes the place of Join.
func (w *Waitlist) StartAlone(s *Submission) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := &Group{Home: s.Home, waitlist: w, patient: true}
	g.add(s)
	w.start(g)
}

// Result returns one answer for each request of a submission, or an error for all. done is false until then.
func (w *Waitlist) Result(s *Submission) (answers []command.Answer, done bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return s.answers, s.ended, s.err
}

// Leave removes a submission whose caller gives up. It reports whether the submission may be executed.
func (w *Waitlist) Leave(s *Submission) (mayExecute bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.ended = true
	if s.group == nil {
		w.regroup()
		return false
	}
	return s.group.sealed
}

// regroup starts the waiting submissions whose keys have become free.
func (w *Waitlist) regroup() {
	if len(w.waiting) == 0 {
		return
	}
	waiting := w.waiting
	w.waiting = nil
	clear(w.wanted)
	var forming []*Group
	for _, s := range waiting {
		if !s.ended {
			forming = w.place(s, forming)
		}
	}
	w.begin(forming)
}

// place adds a submission to one of the groups that are forming, to a new one, or to the waiting submissions.
func (w *Waitlist) place(s *Submission, forming []*Group) []*Group {
	g, several := w.claimant(s)
	switch {
	case g == nil && !w.isWanted(s.keys):
		g = &Group{Home: s.Home, waitlist: w, hasClaims: true}
		forming = append(forming, g)
	case g == nil, several, !slices.Contains(forming, g), !g.accepts(s):
		w.wait(s, len(w.waiting))
		return forming
	}
	g.add(s)
	switch {
	case len(g.Submissions) == 2:
		w.claim(g, g.Submissions[0].keys)
		w.claim(g, s.keys)
	case !g.isLone() || s.requeued:
		w.claim(g, s.keys)
	default:
		w.claim(g, s.keysOutsideHome)
	}
	return forming
}

// wait gives a submission a place among the waiting ones.
func (w *Waitlist) wait(s *Submission, place int) {
	w.waiting = slices.Insert(w.waiting, place, s)
	for _, key := range s.keys {
		w.wanted[key] = true
	}
}

func (w *Waitlist) isWanted(keys []uint64) bool {
	return len(w.waiting) > 0 && slices.ContainsFunc(keys, func(key uint64) bool { return w.wanted[key] })
}

func (w *Waitlist) claim(g *Group, keys []uint64) {
	for _, key := range keys {
		w.claimed[key] = g
	}
}

// claimant returns a group that has claimed a key of the submission, or nil.
func (w *Waitlist) claimant(s *Submission) (g *Group, several bool) {
	for _, key := range s.keys {
		other := w.claimed[key]
		if other != nil && g != nil && other != g {
			return g, true
		}
		if other != nil {
			g = other
		}
	}
	return g, false
}

// keysIn returns a text that is the same for submissions with the same keys in a partition, or "" for none.
func (w *Waitlist) keysIn(partition uint32, s *Submission) string {
	var text []byte
	for _, request := range s.Requests {
		for _, key := range request.Keys {
			if w.partitionOf(key) == partition {
				text = message.AppendBytes(text, key)
			}
		}
	}
	return string(text)
}

func (w *Waitlist) begin(groups []*Group) {
	for _, g := range groups {
		w.start(g)
	}
}

// release frees the keys that a group has claimed, and starts the submissions that wait for them.
func (w *Waitlist) release(g *Group) {
	if !g.hasClaims {
		return
	}
	g.hasClaims = false
	wanted := false
	for _, s := range g.Submissions {
		for _, key := range s.keys {
			if w.claimed[key] == g {
				delete(w.claimed, key)
			}
		}
		wanted = wanted || w.isWanted(s.keys)
	}
	if wanted {
		w.regroup()
	}
}
