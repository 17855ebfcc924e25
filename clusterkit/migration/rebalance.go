package migration

import (
	"maps"
	"sync"
	"time"
)

// Rebalance is the progress of all copies in a cluster, since the last moment at which none was pending.
// It has the fields of api.Rebalance of the store, which explains them.
type Rebalance struct {
	Copies      int     `json:"copies"`
	TotalCopies int     `json:"total_copies"`
	Bytes       uint64  `json:"bytes"`
	Total       uint64  `json:"total"`
	Rate        float64 `json:"rate"`
	ETA         float64 `json:"eta_seconds"`
	Throttle    int64   `json:"throttle_bytes_per_second,omitempty"`
	Paused      bool    `json:"paused,omitempty"`
}

// Intake is one node's part of a [Rebalance].
type Intake struct {
	// Copies has those that are complete or have begun, by the index of the partition.
	Copies map[int]Amount `json:"copies,omitempty"`
	// Rate and its Limit are in bytes per second. A limit of 0 means none.
	Rate  float64 `json:"rate"`
	Limit int64   `json:"limit"`
}

// Amount has the bytes of a copy that have arrived, and an estimate of those that are left.
type Amount struct {
	Bytes uint64 `json:"bytes"`
	Left  uint64 `json:"left,omitempty"`
}

// Tally keeps the [Intake] of a node. The zero value is ready for use.
type Tally struct {
	mu     sync.Mutex
	copies map[int]Amount
	// bytes counts those of all copies since began.
	bytes uint64
	began time.Time
	meter Meter
}

// Add records that more bytes of a partition have arrived, and about how many are left.
func (t *Tally) Add(partition int, bytes, left uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.copies == nil {
		t.copies = map[int]Amount{}
		t.began = time.Now()
	}
	t.copies[partition] = Amount{Bytes: t.copies[partition].Bytes + bytes, Left: left}
	t.bytes += bytes
	t.meter = t.meter.Observe(time.Since(t.began), t.bytes)
}

// DropEstimate forgets a copy of which no bytes have arrived, so that it counts with the size of its partition.
func (t *Tally) DropEstimate(partition int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.copies[partition].Bytes == 0 {
		delete(t.copies, partition)
	}
}

// Follow forgets the rebalance if a new map has no pending copies. It lists them only during a rebalance.
func (t *Tally) Follow(pendingCopies func() map[string][]int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.copies != nil && len(pendingCopies()) == 0 {
		t.copies = nil
		t.bytes = 0
		t.meter = Meter{}
	}
}

// Intake returns the current state of a node with these limits.
func (t *Tally) Intake(limits Settings) Intake {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.copies != nil {
		t.meter = t.meter.Observe(time.Since(t.began), t.bytes)
	}
	return Intake{Copies: maps.Clone(t.copies), Rate: t.meter.Rate(), Limit: limits.BytesPerSecond}
}

// minSteadyRate is far below the lowest limit. A lower rate shows a stall, and predicts nothing.
const minSteadyRate = MinBytesPerSecond / 16

// Overall adds up the intakes of the nodes. pending has the partitions that each has yet to receive, also by
// node ID, and Overall returns nil if there are none.
// sizes has the bytes of the partitions, by index, as far as they are known. Keys are spread by a hash, so
// any other partition counts like the average copy.
func Overall(pending map[string][]int, paused bool, intakes map[string]Intake, sizes map[int]uint64) *Rebalance {
	if len(pending) == 0 {
		return nil
	}
	r := &Rebalance{Paused: paused}
	var knownBytes, known uint64
	for _, intake := range intakes {
		for _, c := range intake.Copies {
			r.Bytes += c.Bytes
			knownBytes += c.Bytes + c.Left
			known++
		}
		r.Copies += len(intake.Copies)
		r.Rate += intake.Rate
	}

	var left uint64
	var slowest float64 // the seconds that the limit of one node requires
	for node, partitions := range pending {
		intake := intakes[node]
		var leftOnNode uint64
		for _, p := range partitions {
			c, hasBegun := intake.Copies[p]
			size, isSized := sizes[p]
			switch {
			case hasBegun:
				leftOnNode += c.Left
				r.Copies--
			case isSized:
				leftOnNode += size
			default:
				leftOnNode += knownBytes / max(known, 1)
			}
		}
		left += leftOnNode
		r.TotalCopies += len(partitions)
		if intake.Limit > 0 {
			slowest = max(slowest, float64(leftOnNode)/float64(intake.Limit))
		}
	}
	r.TotalCopies += r.Copies
	r.Total = r.Bytes + left
	if eta, ok := TimeFor(left, r.Rate); ok && r.Rate >= minSteadyRate {
		r.ETA = max(eta.Seconds(), slowest)
	}
	r.Throttle = activeLimit(intakes, r.Rate)
	return r
}

// activeLimit returns the lowest limit of the nodes, if it is below the default or the rate comes near it.
func activeLimit(intakes map[string]Intake, rate float64) (lowest int64) {
	for _, intake := range intakes {
		isActive := intake.Limit > 0 && (intake.Limit < DefaultBytesPerSecond || rate > 0.75*float64(intake.Limit))
		if isActive && (lowest == 0 || intake.Limit < lowest) {
			lowest = intake.Limit
		}
	}
	return lowest
}
