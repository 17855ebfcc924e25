package spawned

import (
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/gotrace"
)

// An orphan is a goroutine whose parent exited before any dump showed it, or a descendant of one.
// Only the execution trace tells these two apart:
//
//	go traced(func() { go copyPartition() }) // in a hook
//	go traced(func() { go readPump() })      // in a server

// OrphanWait is how long a watch without the trace waits for the orphans that appeared since its call.
const OrphanWait = time.Minute

// orphans compares each dump with the one before.
type orphans struct {
	dumps atomic.Uint64
	// since has each goroutine of the last dump. The value is the number of the dump in which its
	// parent chain broke, or 0 if it is no orphan.
	since map[gotrace.ID]uint64
}

// update records a dump. It returns the goroutines that have exited, and whether there is a new orphan.
func (o *orphans) update(dump map[gotrace.ID]dumped) (exited []gotrace.ID, found bool) {
	number := o.dumps.Add(1)
	since := make(map[gotrace.ID]uint64, len(dump))
	for id := range dump {
		since[id] = o.chainBreak(id, dump)
		found = found || since[id] == number
	}
	for id := range o.since {
		if _, alive := dump[id]; !alive {
			exited = append(exited, id)
		}
	}
	o.since = since
	return exited, found
}

// chainBreak follows the parents of a goroutine, and returns its value for since.
func (o *orphans) chainBreak(id gotrace.ID, dump map[gotrace.ID]dumped) uint64 {
	for id != 0 {
		if number, known := o.since[id]; known {
			return number
		}
		g, alive := dump[id]
		if !alive {
			return o.dumps.Load()
		}
		id = g.parent
	}
	return 0
}

// suspects are the orphans that a watch without the trace cannot rule out.
type suspects struct {
	// They appeared after the dump with this number.
	dumpBefore uint64
	// deadline is zero while the call's known goroutines work.
	deadline time.Time
	// abandoned is set if a suspect has outlasted the deadline.
	abandoned bool
}

// find returns a suspect that could be copying. The dump shows no other work of the call.
func (s *suspects) find(dump []dumped, app *Application) (stack, bool) {
	if s.deadline.IsZero() {
		s.deadline = time.Now().Add(OrphanWait)
	}
	for _, g := range dump {
		if g.orphanSince > s.dumpBefore && g.owner == "" && app.mayCopy(g.stack) {
			s.abandoned = time.Now().After(s.deadline)
			return g.stack, !s.abandoned
		}
	}
	return stack{}, false
}
