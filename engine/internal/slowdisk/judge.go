// Package slowdisk finds out whether the disk of a node is much slower than those of the
// other nodes. The engine then keeps writes from waiting for it.
//
// A [Meter] times the writes to the log. A [Judge] decides, without clock or I/O. A [Watch]
// connects the two with the other nodes. The result is advice: no acknowledged write depends
// on it.
package slowdisk

import (
	"slices"
	"time"
)

const (
	// Interval is the time that one [Sample] covers.
	Interval = 250 * time.Millisecond
	// window is the number of samples in a [Reading].
	window = 5

	// A disk is slower than its peers if a write takes at least floor, and factor times as
	// long as theirs. It has recovered below half of one of these limits.
	floor  = 20 * time.Millisecond
	factor = 4
	// lightLoad is a rate of writes, in bytes per second, that explains no delay.
	lightLoad = 1 << 20

	// slowAfter is how long a disk must be slower before it counts as slow.
	slowAfter = 3 * time.Second
	// excuseLasts is how long the latency of peers counts if it has refuted a suspicion. Each
	// suspicion makes them probe, which takes from clients what overloaded disks can do.
	excuseLasts = 20 * time.Second
)

// Sample describes the writes to the log in one [Interval].
type Sample struct {
	// Latency is the mean duration of a write.
	Latency time.Duration
	Bytes   int64
	// Late is how long a goroutine waited for a processor at the end of the interval.
	Late time.Duration
}

// Reading describes a disk in the last few intervals.
type Reading struct {
	Latency        time.Duration `json:"latency_ns"`
	BytesPerSecond int64         `json:"bytes_per_second"`
}

// readingOf summarizes samples, of which there must be at least one. The median ignores a
// short stall. disk is the reading without the time that the writes have probably waited for
// a processor. A node judges itself by that, and gives the whole one to the others.
func readingOf(samples []Sample) (whole, disk Reading) {
	var bytes int64
	var late time.Duration
	latencies := make([]time.Duration, len(samples))
	for i, s := range samples {
		latencies[i] = max(s.Latency, 1)
		bytes += s.Bytes
		late += s.Late
	}
	n := int64(len(samples))
	whole.Latency = median(latencies)
	whole.BytesPerSecond = bytes * int64(time.Second/Interval) / n
	disk = whole
	disk.Latency = max(whole.Latency-late/time.Duration(n), 1)
	return whole, disk
}

// median sorts the values and returns the middle one, or the lower of two.
func median(values []time.Duration) time.Duration {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// reference returns the latency that at least half of the comparable peers reach. A peer
// that writes much less than this node says nothing about a disk under load.
func reference(own Reading, peers []Reading) (latency time.Duration, ok bool) {
	var latencies []time.Duration
	for _, p := range peers {
		if own.BytesPerSecond <= lightLoad || p.BytesPerSecond >= own.BytesPerSecond/2 {
			latencies = append(latencies, p.Latency)
		}
	}
	if len(latencies) == 0 {
		return 0, false
	}
	return median(latencies), true
}

// State is what a node thinks of its disk.
type State string

// The states. A disk is Suspect if it has recently been slower, but not for long enough.
const (
	Fast    State = "fast"
	Suspect State = "suspect"
	Slow    State = "slow"
)

// Verdict is what a [Judge] has found.
type Verdict struct {
	Slow bool
	// Latency is that of the disk, and Peers that of the others, when it was last slower.
	Latency, Peers time.Duration
}

// Judge decides whether the disk of this node is slow. The zero value is ready for use.
type Judge struct {
	verdict Verdict
	// evidence rises with each interval in which the disk is slower, and falls with each other one.
	evidence time.Duration
	// excuse is the latency of the peers that has refuted the last suspicion. It counts for
	// excuseLeft more.
	excuse, excuseLeft time.Duration
	// avoided is the last argument of Observe.
	avoided bool
}

// Observe advances the judge by one [Interval]. own is zero if the disk is idle, and peers
// has the other nodes that have answered. avoided is set until the node's probation for a slow disk
// has ended. Meanwhile, any interval that is not clearly fast counts as slow.
func (j *Judge) Observe(own Reading, peers []Reading, avoided bool) Verdict {
	j.avoided = avoided
	others, compared := reference(own, peers)
	if compared && j.State() == Suspect && own.Latency >= floor && others >= own.Latency/2 {
		j.excuse = others
		j.excuseLeft = excuseLasts
	}
	if j.excuseLeft > 0 {
		others = max(others, j.excuse)
		j.excuseLeft -= Interval
	}
	slower := compared && own.Latency >= floor && own.Latency >= factor*others
	if slower {
		j.verdict.Latency = own.Latency
		j.verdict.Peers = others
	}
	if j.verdict.Slow || avoided {
		idle := own == Reading{}
		nearPeers := compared && own.Latency < factor/2*others
		isFast := !idle && (own.Latency < floor/2 || nearPeers)
		j.verdict.Slow = !isFast
	} else {
		j.observeDecline(slower)
	}
	return j.verdict
}

// State returns the state after the last interval.
func (j *Judge) State() State {
	switch {
	case j.verdict.Slow, j.avoided:
		return Slow
	case j.evidence > 0:
		return Suspect
	default:
		return Fast
	}
}

func (j *Judge) observeDecline(slower bool) {
	if !slower {
		j.evidence = max(0, j.evidence-Interval)
		return
	}
	j.evidence += Interval
	if j.evidence >= slowAfter {
		j.evidence = 0
		j.verdict.Slow = true
	}
}
