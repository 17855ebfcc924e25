package spawned

import (
	"runtime"
	"sync"
	"time"
)

// A snapshot costs time in proportion to the number of goroutines. So the observer rests between
// two of them, for restFactor times as long as the last one took. That limits it to 3 % of one processor.
// If the program was paused during a snapshot, the upper limit keeps the rest from lasting minutes.
const (
	restFactor          = 32
	maxRestPerGoroutine = 500 * time.Microsecond
)

// snapshot shows the goroutines of the program.
type snapshot struct {
	// number counts the snapshots of the observer, from 1.
	number  uint64
	profile []record
	// unowned counts the goroutines in the profile that lack our label, by kind: see
	// [Application.kindOf]. A kind whose goroutines all have the label is there with 0.
	unowned map[string]int
	// dump is from a moment after the profile, and owners has the owner of each goroutine in it.
	// Both are nil if the program has too many goroutines.
	dump   map[string]dumped
	owners map[string]string
}

// observer takes the snapshots that all watches of an application share.
type observer struct {
	mu        sync.Mutex
	latest    *snapshot
	restUntil time.Time
	// open counts the watches that are not done. They compare with baseline, which has the counts of
	// snapshot.unowned from before the first of them began.
	open     int
	baseline map[string]int
}

// timed calls f, which looks at all goroutines, and begins the rest after it. The lock is held.
func (o *observer) timed(f func()) {
	began := time.Now()
	f()
	rest := min(restFactor*time.Since(began), time.Duration(runtime.NumGoroutine())*maxRestPerGoroutine)
	o.restUntil = time.Now().Add(rest)
}

func (o *observer) rests() bool { return time.Now().Before(o.restUntil) }

// latestNumber returns the number of the latest snapshot. All later ones begin after this call.
func (a *Application) latestNumber() uint64 {
	a.observer.mu.Lock()
	defer a.observer.mu.Unlock()
	return a.observer.latest.number
}

// snapshotAfter returns a snapshot with a higher number, or nil while the observer rests.
func (a *Application) snapshotAfter(number uint64) *snapshot {
	o := &a.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.latest.number > number {
		return o.latest
	}
	if o.rests() {
		return nil
	}
	o.timed(func() {
		a.takeSnapshot()
		o.latest.dump = takeDump()
		if o.latest.dump != nil {
			o.latest.owners = ownersIn(o.latest.dump)
		}
	})
	return o.latest
}

// takeSnapshot replaces the latest snapshot by one without a dump. The lock is held.
func (a *Application) takeSnapshot() {
	s := &snapshot{number: a.observer.latest.number + 1, profile: takeProfile(), unowned: map[string]int{}}
	for _, r := range s.profile {
		lacking := 0
		if r.owner == "" {
			lacking = r.count
		}
		s.unowned[a.kindOf(r.stack)] += lacking
	}
	a.observer.latest = s
}

// openWatch counts a new watch, and returns its baseline. It returns false if it needs a snapshot for
// that while the observer rests.
func (a *Application) openWatch() (baseline map[string]int, ok bool) {
	o := &a.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.open == 0 {
		if !o.rests() {
			o.timed(a.takeSnapshot)
		} else if o.latest.number == 0 {
			return nil, false
		}
		// During a rest, this is the snapshot that has ended the last watch.
		o.baseline = o.latest.unowned
	}
	o.open++
	return o.baseline, true
}

func (a *Application) closeWatch() {
	a.observer.mu.Lock()
	defer a.observer.mu.Unlock()
	a.observer.open--
}
