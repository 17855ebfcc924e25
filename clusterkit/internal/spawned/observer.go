package spawned

import (
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// A snapshot costs time in proportion to the number of goroutines. So the observer rests between
// two of them, for restFactor times as long as the last one took. That limits it to 3 % of one processor.
// If the program was paused during a snapshot, the upper limit keeps the rest from lasting minutes.
const (
	restFactor          = 32
	maxRestPerGoroutine = 500 * time.Microsecond
	// restCredit is how much rest the observer postpones for the first snapshot after a call.
	restCredit = time.Second
)

// maxDumped is the number of goroutines above which a watch avoids dumps. A dump stops the program for
// some microseconds per goroutine. Tests lower the number.
var maxDumped = 5000

func isLargeProgram() bool { return runtime.NumGoroutine() > maxDumped }

// snapshot shows the goroutines of the program. It is immutable.
type snapshot struct {
	// number counts the snapshots of the observer, from 1.
	number  uint64
	began   time.Time
	profile []record
	// owners is from [lineage.profile], and only set in a large program.
	owners map[GoroutineID]watchID
	// relabelledTasks has the entry functions of the goroutines that this or an earlier profile has shown in
	// a task, with other labels than ours. That is how the copy of a hook with a tracer looks.
	relabelledTasks map[string]bool
	// dump is nil until a watch asks for it.
	dump []dumped
}

// observer takes the snapshots that all watches of an application share.
type observer struct {
	// begun is the number of the last snapshot that has begun.
	begun atomic.Uint64

	mu        sync.Mutex
	latest    snapshot
	restUntil time.Time
}

// timed calls f, which looks at all goroutines, and extends the rest accordingly. The lock is held.
func (o *observer) timed(f func()) {
	began := time.Now()
	f()
	rest := min(restFactor*time.Since(began), time.Duration(runtime.NumGoroutine())*maxRestPerGoroutine)
	postponed := max(0, time.Until(o.restUntil))
	o.restUntil = time.Now().Add(postponed + rest)
}

// refresh takes a snapshot, unless more rest is left than the credit. The lock is held.
func (o *observer) refresh(credit time.Duration) {
	if time.Until(o.restUntil) > credit {
		return
	}
	s := snapshot{number: o.begun.Add(1), began: time.Now(), relabelledTasks: map[string]bool{}}
	if isLargeProgram() {
		s.profile, s.owners = processLineage.profile(o.timed)
	} else {
		o.timed(func() { s.profile = takeProfile() })
	}
	maps.Copy(s.relabelledTasks, o.latest.relabelledTasks)
	for _, r := range s.profile {
		if r.relabelled && inTask(r.stack) {
			s.relabelledTasks[r.entry()] = true
		}
	}
	o.latest = s
}

// snapshotAfter returns a snapshot with a higher number, or false while the observer rests.
func (o *observer) snapshotAfter(number uint64, credit time.Duration) (snapshot, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.latest.number <= number {
		o.refresh(credit)
	}
	return o.latest, o.latest.number > number
}

// latestWithDump returns the latest snapshot, and adds a dump if it has none.
func (o *observer) latestWithDump() snapshot {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.latest.dump == nil {
		o.latest.dump = processLineage.dump(o.timed)
	}
	return o.latest
}
