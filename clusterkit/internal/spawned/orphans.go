package spawned

import (
	"runtime/metrics"
	"sync/atomic"
	"time"
)

// An orphan is a goroutine whose parent exited before any dump showed it, or a descendant of one.
// Only the execution trace tells these two apart:
//
//	go traced(func() { go copyPartition() }) // in a hook
//	go traced(func() { go readPump() })      // in a server

// goroutinesCreated counts the goroutines that the process has ever started. It is 0 if the runtime
// lacks that metric.
func goroutinesCreated() uint64 {
	samples := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
	metrics.Read(samples)
	if samples[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return samples[0].Value.Uint64()
}

// orphans compares each dump with the one before.
type orphans struct {
	dumps atomic.Uint64
	// since has each goroutine of the last dump. The value is the number of the dump in which its
	// parent chain broke, or 0 if it is no orphan.
	since map[GoroutineID]uint64
}

// update records a dump. It returns the goroutines that have exited, and whether there is a new orphan.
func (o *orphans) update(dump map[GoroutineID]dumped) (exited []GoroutineID, found bool) {
	number := o.dumps.Add(1)
	since := make(map[GoroutineID]uint64, len(dump))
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
func (o *orphans) chainBreak(id GoroutineID, dump map[GoroutineID]dumped) uint64 {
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

// suspects are the orphans that a watch cannot rule out.
type suspects struct {
	// They appeared after the dump with this number, or in a large program after this census.
	dumpBefore   uint64
	censusBefore census
	// found has those of the last dump.
	found map[GoroutineID]stack
	// since is when they became the only reason to wait, and waited is how long they have been seen since.
	since  time.Time
	waited time.Duration
}

// find returns a suspect to wait for, however long it runs. The dump shows no other work of the call.
func (s *suspects) find(dump []dumped, isSuspect func(dumped) bool) (suspect stack, wait bool) {
	s.found = map[GoroutineID]stack{}
	for _, g := range dump {
		if isSuspect(g) {
			suspect = g.stack
			s.found[g.id] = suspect
		}
	}
	if len(s.found) == 0 {
		s.waited = 0
		return stack{}, false
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	s.waited = time.Since(s.since)
	return suspect, true
}
