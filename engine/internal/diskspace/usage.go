package diskspace

import (
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// A disk is low if a tenth of it is left for writes, but at least minMargin and at most maxMargin.
const (
	minMargin = 256 << 20
	maxMargin = 20 << 30
)

// LowWatermark returns the free space below which a disk of this size is low on space.
func LowWatermark(size int64) int64 {
	return WriteReserve + min(max(size/10, minMargin), maxMargin)
}

const (
	// lossDelay is how long space must be gone before the node sheds replicas because of it. A
	// compaction needs space only briefly.
	lossDelay = 10 * time.Second
	// New space counts as steady after a probation. It doubles each time the disk gets low again,
	// and starts over after probationResetAfter without that.
	minProbation        = 30 * time.Second
	maxProbation        = time.Hour
	probationResetAfter = 24 * time.Hour
)

// Footprint is the disk space that a storage takes, in bytes.
type Footprint struct {
	// Replicas has the size of each replica with data, by partition. It omits those that a copy is replacing.
	Replicas map[int]int64
	// Copies is the size of the unfinished copies, and of the data that they replace.
	Copies int64
	// Reclaimable is the space of former replicas that the storage is going to free.
	Reclaimable int64
}

func totalSize(replicas map[int]int64) (total int64) {
	for _, size := range replicas {
		total += size
	}
	return total
}

// sample is one measurement of the capacity of a disk: the space that replicas take or could take.
// Writes and moves do not change the capacity, but other files and the log do.
type sample struct {
	at time.Time
	// present excludes the reclaimable space, and expected includes it.
	present, expected int64
}

// gauge turns measurements into reports. It smooths the capacity, so that replicas do not follow each
// change of it. A growing replica shows without delay. The zero value is ready for use.
type gauge struct {
	// samples cover the probation, oldest first.
	samples   []sample
	probation time.Duration
	// isLow is set from when the disk gets low until it has ample space. lowAt is when it was last set.
	isLow bool
	lowAt time.Time
}

// resume continues from the last report of an earlier process, so that a restart skips no probation.
func (g *gauge) resume(now time.Time, last topology.DiskUsage) {
	capacity := last.Steady + totalSize(last.Replicas)
	g.samples = append(g.samples, sample{at: now, present: capacity})
}

// observe adds a measurement, and returns the usage to report.
func (g *gauge) observe(now time.Time, free int64, f Footprint) topology.DiskUsage {
	used := totalSize(f.Replicas)
	present := free + used + f.Copies
	g.samples = append(g.samples, sample{at: now, present: present, expected: present + f.Reclaimable})
	for now.Sub(g.samples[0].at) > max(g.probation, minProbation) {
		g.samples = g.samples[1:]
	}
	lowest, highest := present, present
	for _, s := range g.samples {
		lowest = min(lowest, s.present)
		if now.Sub(s.at) <= lossDelay {
			highest = max(highest, s.expected)
		}
	}
	low := LowWatermark(present)
	usage := topology.DiskUsage{
		Free:     highest - used,
		Steady:   max(lowest-used, 0),
		Reserve:  CopyReserve,
		Low:      low,
		Ample:    low + (low-WriteReserve)/2,
		Replicas: f.Replicas,
	}
	g.adjustProbation(now, usage)
	return usage
}

func (g *gauge) adjustProbation(now time.Time, usage topology.DiskUsage) {
	switch {
	case usage.Steady >= usage.Ample:
		g.isLow = false
	case usage.Free < usage.Low && !g.isLow:
		if now.Sub(g.lowAt) > probationResetAfter {
			g.probation = 0
		}
		g.probation = sleep.Backoff{Min: minProbation, Max: maxProbation}.Next(g.probation)
		g.isLow = true
		g.lowAt = now
	}
}
