package txn

import (
	"hash/maphash"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// MaxGroupKeys and MaxGroupBytes limit the number of keys and the size of the requests that are
// joined into one group, so that their writes usually fit into one log entry. A single request may
// be larger.
const (
	MaxGroupKeys  = 2048
	MaxGroupBytes = 512 << 10
)

// Waitlist joins transactions that want the same keys into one [Group]. Each node has one, for the
// transactions that it coordinates.
//
// A transaction keeps its keys locked for two commits, so transactions on a popular key would
// follow each other slowly. So a group that starts claims its keys: it notes them in the waitlist.
// A later [Submission] that wants a claimed key waits here. When the group has ended, those that
// have waited for its keys run together as the next group.
//
// Claims only make the store faster. Correctness does not depend on them, because every group still
// locks its keys in the partitions. A waitlist is safe for concurrent use.
//
// Invariants:
//   - claimed has the keys of each group with hasClaims. A single request normally claims no keys
//     in its home: it commits under their latches and needs no locks on them, so other requests
//     can use them meanwhile.
//   - wanted has at least the keys of the waiting submissions. A later submission with such a key
//     does not start a group of its own, so it cannot starve those that wait.
//   - A submission whose caller gives up before [Group.seal] is never executed.
type Waitlist struct {
	start       func(*Group)
	partitionOf func(key []byte) uint32
	seed        maphash.Seed

	mu sync.Mutex
	// claimed has the group that uses each key, by the hash of the key. Later submissions with this
	// key wait for that group.
	claimed map[uint64]*Group
	// wanted has the hashes of the keys that waiting submissions use.
	wanted map[uint64]bool
	// waiting has the submissions without a group, in the order of their arrival. One that is sent
	// back by [Group.requeue] goes first.
	waiting []*Submission
	// gathered has the submissions of [Waitlist.Gather] since the last [Waitlist.Flush].
	gathered []*Submission
}

// NewWaitlist returns an empty waitlist. It calls start for each group that is ready to run, while
// it holds its mutex. So start must not block: it hands the group to another task, which calls
// [Table.Coordinate], or [Group.Fail] if it cannot.
func NewWaitlist(start func(*Group), partitionOf func(key []byte) uint32) *Waitlist {
	return &Waitlist{
		start:       start,
		partitionOf: partitionOf,
		seed:        maphash.MakeSeed(),
		claimed:     map[uint64]*Group{},
		wanted:      map[uint64]bool{},
	}
}

// Join adds a submission. It starts at once if no running group has claimed one of its keys, and no
// earlier submission waits for one. Otherwise it waits, and runs in a later group. The caller waits
// for [Submission.Wake], and then calls [Waitlist.Result].
func (w *Waitlist) Join(s *Submission) {
	w.describe(s)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.begin(w.place(s, nil))
}

// Gather is like [Waitlist.Join], but the submission waits for the next [Waitlist.Flush]. The gathered
// submissions then share groups, even if they have no key in common.
//
// It is for pipelines, and for requests across many partitions. A transaction costs two log entries in each
// partition, however many keys it has there. Fifty pipelines of 16 keys would make a thousand entries, and in groups of twenty they make a hundred.
func (w *Waitlist) Gather(s *Submission) {
	w.describe(s)
	s.shares = true
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gathered = append(w.gathered, s)
}

// Flush starts the gathered submissions, as far as their keys are free.
func (w *Waitlist) Flush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	var forming []*Group
	for _, s := range w.gathered {
		if !s.ended {
			forming = w.place(s, forming)
		}
	}
	w.gathered = nil
	w.begin(forming)
}

// describe notes the keys and the size of a new submission.
func (w *Waitlist) describe(s *Submission) {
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
	// The undeclared keys of a script are not known yet, but calls of the same script probably use
	// the same ones. So the source of the script counts as a key, which brings these calls into one
	// group.
	if len(s.Requests) == 1 && s.Requests[0].Extends {
		s.keys = append(s.keys, maphash.Bytes(w.seed, s.Requests[0].FirstScript()))
	}
}

// StartAlone is like [Waitlist.Join], but starts the submission at once, in a group of its own. It
// ignores the keys that other groups have claimed, and claims none. It is for a request that must
// not share a group, such as one that holds a [reservation].
func (w *Waitlist) StartAlone(s *Submission) {
	w.mu.Lock()
	defer w.mu.Unlock()
	g := &Group{Home: s.Home, waitlist: w, patient: true}
	g.add(s)
	w.start(g)
}

// Result returns the result of a submission: one answer for each request, or one error for all.
// done is false while there is no result yet.
func (w *Waitlist) Result(s *Submission) (answers []command.Response, done bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return s.answers, s.ended, s.err
}

// GroupOf returns the last group that has started with a submission, or nil.
func (w *Waitlist) GroupOf(s *Submission) *Group {
	w.mu.Lock()
	defer w.mu.Unlock()
	return s.group
}

// Leave withdraws a submission whose caller gives up, for example at its deadline. It returns false
// if the requests are certain never to take effect. It returns true if it is too late for that,
// because the [Home] has begun to append the writes of their group.
func (w *Waitlist) Leave(s *Submission) (mayExecute bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.ended = true
	if s.group == nil {
		w.begin(w.regroup())
		return false
	}
	return s.group.sealed
}

// regroup goes through the waiting submissions in order, and returns new groups of those whose keys have
// become free. It drops the submissions whose callers have given up.
func (w *Waitlist) regroup() []*Group {
	waiting := w.waiting
	w.waiting = nil
	clear(w.wanted)
	var forming []*Group
	for _, s := range waiting {
		if !s.ended {
			forming = w.place(s, forming)
		}
	}
	return forming
}

// place finds the place for a submission. forming are the new groups that have not started yet, and
// so can still grow. place returns them, with any that it adds.
//   - If no key of the submission is claimed or waited for, it begins a new group. A gathered one
//     joins a forming group instead, if one that began with a gathered submission accepts it.
//   - If its claimed keys all belong to one forming group, and that accepts it, it joins that
//     group.
//   - Otherwise it waits.
func (w *Waitlist) place(s *Submission, forming []*Group) []*Group {
	g, several := w.claimant(s)
	isFree := g == nil && !w.isWanted(s.keys)
	shared := slices.IndexFunc(forming, func(g *Group) bool { return g.mayShare(s) })
	switch {
	case isFree && shared >= 0:
		g = forming[shared]
	case isFree:
		g = &Group{Home: s.Home, waitlist: w, hasClaims: true}
		forming = append(forming, g)
	case g == nil, several, !slices.Contains(forming, g), !g.accepts(s):
		w.wait(s, len(w.waiting))
		return forming
	}
	g.add(s)
	// A single request claims only the keys outside its [Home], because it locks no others. When a
	// second submission joins, the group claims the remaining keys of the first.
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

// wait inserts a submission into the list of the waiting ones, at the index place.
func (w *Waitlist) wait(s *Submission, place int) {
	w.waiting = slices.Insert(w.waiting, place, s)
	for _, key := range s.keys {
		w.wanted[key] = true
	}
}

// isWanted reports whether a waiting submission uses one of the keys, which are given as hashes.
func (w *Waitlist) isWanted(keys []uint64) bool {
	return len(w.waiting) > 0 && slices.ContainsFunc(keys, func(key uint64) bool { return w.wanted[key] })
}

// claim notes that a group uses some keys, so that later submissions with one of them join it or
// wait for it.
func (w *Waitlist) claim(g *Group, keys []uint64) {
	for _, key := range keys {
		w.claimed[key] = g
	}
}

// claimant returns a group that has claimed one of the submission's keys, or nil: see [Waitlist]
// for claims. The group may be running, or about to start. several is set if there is more than
// one.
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

// keysIn returns the keys that a submission has in a partition, joined into one string that can be
// compared with that of another submission. It returns "" if there are none.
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

// release removes the claims of a group that has ended (see [Waitlist]), and starts the submissions
// that wait for its keys. A second call does nothing.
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
		w.begin(w.regroup())
	}
}
