package workload

import (
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Result is the result of a run.
type Result struct {
	// Load describes the load, Workload is the name of its mix.
	Load     string `json:"load"`
	Workload string `json:"workload"`
	// Notes are remarks on how the load was run.
	Notes []string  `json:"notes"`
	Start time.Time `json:"start"`
	Fill  Fill      `json:"fill"`
	// Elapsed is the time under load. Measured is the part of it that the figures
	// cover.
	Elapsed  time.Duration `json:"elapsed_ns"`
	Measured time.Duration `json:"measured_ns"`
	// Operations has the figures for each operation. All has the figures for all
	// of them, and Writes for those that write.
	Operations map[Operation]*timing.Statistics `json:"operations"`
	All        timing.Statistics                `json:"all"`
	Writes     timing.Counts                    `json:"writes"`
	Intervals  []Interval                       `json:"intervals"`
	Generator  Generator                        `json:"generator"`
	// Outages has the longest outages first.
	Outages []Outage `json:"outages"`
	// ClientGap is the longest time in which no write of one particular client
	// succeeded. It is set for closed loops only.
	ClientGap time.Duration `json:"client_gap_ns"`
	// Failures has the last errors.
	Failures Failures `json:"-"`
	// Verified is the number of keys that were read back. Unreadable is the number
	// of keys that could not be read.
	Verified   int `json:"verified"`
	Unreadable int `json:"unreadable"`
	// Violations has the answers that contradict acknowledged writes.
	Violations Violations `json:"violations"`
	// Interrupted is true if the caller ended the run before its verdict.
	Interrupted bool `json:"interrupted"`
}

// collect copies the figures of a load that has ended.
func (r *Result) collect(l *load, o offer, processor time.Duration) {
	r.Start, r.Elapsed = l.start, time.Since(l.start)
	r.Operations, r.Intervals = l.recorder.measured, l.recorder.intervals
	for _, i := range r.Intervals {
		if i.Measured {
			r.Measured += i.To - i.From
		}
	}
	for operation, s := range r.Operations {
		r.All.Merge(s)
		if operation.writes() {
			r.Writes.Add(s.Counts)
		}
	}
	r.Outages = l.availability.outages()
	r.ClientGap = o.gap
	r.Generator = l.generator(o, r.Elapsed, processor)
}

// Rate converts a number of operations to operations per second.
func (r *Result) Rate(operations int64) float64 {
	return float64(operations) / max(1e-9, r.Measured.Seconds())
}

// Unavailable returns the longest time in which no write to some part of the
// keys succeeded.
func (r *Result) Unavailable() time.Duration {
	if len(r.Outages) == 0 {
		return 0
	}
	return r.Outages[0].Duration()
}

// Verdict says whether the store kept all acknowledged writes.
type Verdict int

const (
	// Passed means that every acknowledged write was there.
	Passed Verdict = iota
	// Violated means that at least one read contradicts the acknowledged writes.
	Violated
	// Undecided means that a key could not be read back, or that no operation
	// succeeded.
	Undecided
	// Interrupted means that the caller ended the run before its verdict.
	Interrupted
)

// Verdict returns the verdict on the store.
func (r *Result) Verdict() Verdict {
	switch {
	case r.Violations.Total() > 0:
		return Violated
	case r.Interrupted:
		return Interrupted
	case r.Verified == 0 || r.Unreadable > 0 || r.All.OK == 0:
		return Undecided
	default:
		return Passed
	}
}

// Finding explains the verdict in one line.
func (r *Result) Finding() string {
	switch r.Verdict() {
	case Violated:
		return fmt.Sprintf("FAILED: %d reads contradict acknowledged writes (%v); %d keys were read back", r.Violations.Total(), r.Violations, r.Verified)
	case Interrupted:
		return "interrupted, not verified"
	case Undecided:
		return fmt.Sprintf("UNDECIDED: %d keys were read back, %d could not be; %d operations succeeded", r.Verified, r.Unreadable, r.All.OK)
	default:
		return fmt.Sprintf("%d keys, every acknowledged write is there", r.Verified)
	}
}
