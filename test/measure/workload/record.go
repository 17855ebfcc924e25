package workload

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Interval has the figures of the operations that ended within about a second.
type Interval struct {
	// From and To are times since the start of the load.
	From time.Duration `json:"from_ns"`
	To   time.Duration `json:"to_ns"`
	// Measured is false during the ramp and the warm-up.
	Measured bool `json:"measured"`
	timing.Counts
	Operations map[Operation]timing.Counts `json:"operations"`
	Latency    timing.Summary              `json:"latency"`
}

// Rate returns the number of successful operations per second.
func (i Interval) Rate() float64 { return float64(i.OK) / max(1e-9, (i.To-i.From).Seconds()) }

// recorder collects the figures of all clients. It is safe for concurrent use.
type recorder struct {
	start time.Time
	// current has an entry for each operation, and never changes.
	current map[Operation]*timing.Recorder

	mu   sync.Mutex
	last time.Duration
	// measured has an entry for each operation that has occurred, even if only in the warm-up.
	measured  map[Operation]*timing.Statistics
	intervals []Interval
	failures  Failures
	found     Violations
}

// Failures has the last error of each kind, nil if there was none.
type Failures struct {
	Failed, Unknown error
}

func newRecorder(start time.Time) *recorder {
	r := &recorder{start: start, current: map[Operation]*timing.Recorder{}, measured: map[Operation]*timing.Statistics{}}
	for _, o := range Operations {
		r.current[o] = new(timing.Recorder)
	}
	return r
}

// countOf has one operation with each outcome.
var countOf = [...]timing.Counts{target.OK: {OK: 1}, target.Failed: {Failed: 1}, target.Unknown: {Unknown: 1}}

// record records an operation of a client that has ended.
func (r *recorder) record(client int, o Operation, latency time.Duration, err error) target.Outcome {
	outcome := target.OutcomeOf(err)
	r.current[o].Record(client, countOf[outcome], latency)
	if err != nil {
		r.fail(outcome, err)
	}
	return outcome
}

func (r *recorder) fail(outcome target.Outcome, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if outcome == target.Failed {
		r.failures.Failed = err
	} else {
		r.failures.Unknown = err
	}
}

// lastFailed returns the last error of an operation that was certainly not
// executed.
func (r *recorder) lastFailed() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failures.Failed
}

// convict records a violation, unless it is nil.
func (r *recorder) convict(v *Violation) {
	if v == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found.add(*v)
}

// cut ends the current interval and returns it.
func (r *recorder) cut(measured bool) Interval {
	now := time.Since(r.start)
	r.mu.Lock()
	defer r.mu.Unlock()
	i := Interval{From: r.last, To: now, Measured: measured, Operations: map[Operation]timing.Counts{}}
	r.last = now
	var all timing.Statistics
	for o, current := range r.current {
		s := current.Cut()
		if r.measured[o] == nil {
			if s.Total() == 0 {
				continue
			}
			r.measured[o] = new(timing.Statistics)
		}
		if measured {
			r.measured[o].Merge(s)
		}
		i.Operations[o] = s.Counts
		all.Merge(s)
	}
	i.Counts = all.Counts
	i.Latency = all.Latencies.Summary()
	r.intervals = append(r.intervals, i)
	return i
}
