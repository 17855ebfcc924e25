package load

import (
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/measure/bench"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
)

// Counts has the number of operations with each outcome.
type Counts struct {
	OK int64 `json:"ok"`
	// Failed operations were certainly not executed. They include reads without an
	// answer.
	Failed int64 `json:"failed"`
	// Unknown operations may have been executed, or may still be.
	Unknown int64 `json:"unknown"`
}

// Total returns the number of operations with any outcome.
func (c *Counts) Total() int64 { return c.OK + c.Failed + c.Unknown }

func (c *Counts) add(other Counts) {
	c.OK += other.OK
	c.Failed += other.Failed
	c.Unknown += other.Unknown
}

// Statistics has the figures of a group of operations. Latencies has only those
// that succeeded.
type Statistics struct {
	Counts
	Latencies bench.Latencies `json:"latencies"`
}

func (s *Statistics) merge(other *Statistics) {
	s.add(other.Counts)
	s.Latencies.Merge(other.Latencies)
}

// Interval has the figures of the operations that ended within about a second.
type Interval struct {
	// From and To are times since the start of the load.
	From time.Duration `json:"from_ns"`
	To   time.Duration `json:"to_ns"`
	// Measured is false during the ramp and the warm-up.
	Measured bool `json:"measured"`
	Counts
	Operations map[Operation]Counts `json:"operations"`
	Latency    bench.Summary        `json:"latency"`
}

// Rate returns the number of successful operations per second.
func (i Interval) Rate() float64 { return float64(i.OK) / max(1e-9, (i.To-i.From).Seconds()) }

// recorders is the number of parts into which the figures of the current
// interval are divided, so that clients rarely wait for the same lock.
const recorders = 8

// recorder collects the figures of all clients. It is safe for concurrent use.
type recorder struct {
	start time.Time
	parts [recorders]struct {
		sync.Mutex
		current map[Operation]*Statistics
	}

	mu        sync.Mutex
	last      time.Duration
	measured  map[Operation]*Statistics
	intervals []Interval
	failures  Failures
	found     Violations
}

// Failures has the last error of each kind, nil if there was none.
type Failures struct {
	Failed, Unknown error
}

func newRecorder(start time.Time) *recorder {
	r := &recorder{start: start, measured: map[Operation]*Statistics{}}
	for i := range r.parts {
		r.parts[i].current = map[Operation]*Statistics{}
	}
	return r
}

func of(all map[Operation]*Statistics, o Operation) *Statistics {
	s, ok := all[o]
	if !ok {
		s = &Statistics{}
		all[o] = s
	}
	return s
}

// record records an operation of a client that has ended.
func (r *recorder) record(client int, o Operation, latency time.Duration, err error) target.Outcome {
	outcome := target.OutcomeOf(err)
	part := &r.parts[client%recorders]
	part.Lock()
	s := of(part.current, o)
	switch outcome {
	case target.OK:
		s.OK++
		s.Latencies.Record(latency)
	case target.Failed:
		s.Failed++
	default:
		s.Unknown++
	}
	part.Unlock()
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
	i := Interval{From: r.last, To: now, Measured: measured, Operations: map[Operation]Counts{}}
	r.last = now
	var latencies bench.Latencies
	for p := range r.parts {
		part := &r.parts[p]
		part.Lock()
		for o, s := range part.current {
			latencies.Merge(s.Latencies)
			if measured {
				of(r.measured, o).merge(s)
			}
			counts := i.Operations[o]
			counts.add(s.Counts)
			i.Operations[o] = counts
			i.add(s.Counts)
			s.Counts = Counts{}
			s.Latencies.Reset()
		}
		part.Unlock()
	}
	i.Latency = latencies.Summary()
	r.intervals = append(r.intervals, i)
	return i
}
