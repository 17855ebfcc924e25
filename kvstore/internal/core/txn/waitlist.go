package txn

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// MaxGroupKeys and MaxGroupBytes limit the requests of a group, so that their effects usually fit
// into one log entry.
const (
	MaxGroupKeys  = 2048
	MaxGroupBytes = 512 << 10
)

// Member is what one caller wants executed. The caller sets the exported fields.
type Member struct {
	// Plans are executed in order. Their memory belongs to the member, because its group may outlast the caller.
	Plans []*command.Plan
	// Home is a partition whose primary is this node. A plan with an ID is executed only there.
	Home uint32
	// Deadline is the time at which the caller gives up. Only the sender of the steps uses it.
	Deadline time.Time
	// Wake is called when [Waitlist.Result] has the result. It must not block.
	Wake func()

	// keys are the hashes of the keys, and locked of those outside the home. bytes is the size of the requests.
	keys, locked []uint64
	bytes        int

	// The other fields need the lock of the waitlist. group is nil while the member waits.
	group *Group
	// requeued is set once the member has found the keys in its home locked.
	requeued bool
	ended    bool
	answers  []command.Answer
	err      error
}

// Writes reports whether one of the plans may change a key.
func (m *Member) Writes() bool {
	return slices.ContainsFunc(m.Plans, func(p *command.Plan) bool { return p.Writes })
}

// Waitlist makes groups of the transactions that one node coordinates. A transaction holds its keys
// for two commits. Those that want one of these keys meanwhile wait here, and then run as one.
//
// Safety does not depend on the waitlist, because every group takes locks. It is safe for concurrent use.
//
// Invariants:
//   - claimed has the keys that the running groups lock, if they have waited for their turn. Requests
//     on a key in their home need no group, because they share its commits anyway.
//   - wanted has at least the keys of the waiting members. No later member begins a group with them.
//   - A member that leaves before its group is sealed is never executed.
type Waitlist struct {
	start       func(*Group)
	partitionOf func(key []byte) uint32
	seed        maphash.Seed

	mu      sync.Mutex
	claimed map[uint64]*Group
	wanted  map[uint64]bool
	// waiting is in the order of arrival.
	waiting []*Member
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

// Join starts a member now if its keys are free, and otherwise with the next group that has them.
func (w *Waitlist) Join(m *Member) {
	for _, plan := range m.Plans {
		m.bytes += message.RequestBytes(plan.Request)
		for _, key := range plan.Keys {
			hash := maphash.Bytes(w.seed, key)
			m.keys = append(m.keys, hash)
			if w.partitionOf(key) != m.Home {
				m.locked = append(m.locked, hash)
			}
		}
	}
	if len(m.Plans) == 1 && m.Plans[0].Extends { // the script stands for the keys that it will find
		m.keys = append(m.keys, maphash.Bytes(w.seed, m.Plans[0].FirstScript()))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begin(w.place(m, nil))
}

// StartAlone starts a member now, and without others. It takes the place of Join.
func (w *Waitlist) StartAlone(m *Member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := &Group{Home: m.Home, waitlist: w, patient: true}
	g.add(m)
	w.start(g)
}

// Result returns one answer for each plan of a member, or an error for all. done is false until then.
func (w *Waitlist) Result(m *Member) (answers []command.Answer, done bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return m.answers, m.ended, m.err
}

// Leave removes a member whose caller gives up. It reports whether the member may be executed.
func (w *Waitlist) Leave(m *Member) (mayExecute bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.ended = true
	if m.group == nil {
		w.regroup()
		return false
	}
	return m.group.sealed
}

// regroup starts the waiting members whose keys have become free.
func (w *Waitlist) regroup() {
	if len(w.waiting) == 0 {
		return
	}
	waiting := w.waiting
	w.waiting = nil
	clear(w.wanted)
	var forming []*Group
	for _, m := range waiting {
		if !m.ended {
			forming = w.place(m, forming)
		}
	}
	w.begin(forming)
}

// place adds a member to one of the groups that are forming, to a new one, or to the waiting members.
func (w *Waitlist) place(m *Member, forming []*Group) []*Group {
	g, several := w.claimant(m)
	switch {
	case g == nil && !w.isWanted(m.keys):
		g = &Group{Home: m.Home, waitlist: w, claims: true}
		forming = append(forming, g)
	case g == nil, several, !slices.Contains(forming, g), !g.takes(m):
		w.wait(m, len(w.waiting))
		return forming
	}
	g.add(m)
	switch {
	case len(g.Members) == 2:
		w.claim(g, g.Members[0].keys)
		w.claim(g, m.keys)
	case !g.isPlain() || m.requeued:
		w.claim(g, m.keys)
	default:
		w.claim(g, m.locked)
	}
	return forming
}

// wait gives a member a place among the waiting ones.
func (w *Waitlist) wait(m *Member, place int) {
	w.waiting = slices.Insert(w.waiting, place, m)
	for _, key := range m.keys {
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

// claimant returns a group that has claimed a key of the member, or nil.
func (w *Waitlist) claimant(m *Member) (g *Group, several bool) {
	for _, key := range m.keys {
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

// keysIn returns a text that is the same for members with the same keys in a partition, or "" for none.
func (w *Waitlist) keysIn(partition uint32, m *Member) string {
	var text []byte
	for _, plan := range m.Plans {
		for _, key := range plan.Keys {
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

// release frees the keys that a group has claimed, and starts the members that wait for them.
func (w *Waitlist) release(g *Group) {
	if !g.claims {
		return
	}
	g.claims = false
	awaited := false
	for _, m := range g.Members {
		for _, key := range m.keys {
			if w.claimed[key] == g {
				delete(w.claimed, key)
			}
		}
		awaited = awaited || w.isWanted(m.keys)
	}
	if awaited {
		w.regroup()
	}
}
