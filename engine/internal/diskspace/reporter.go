package diskspace

import (
	"context"
	"log/slog"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// usageInterval is how often the node compares its disk usage with the one in the map.
	usageInterval = time.Second
	// minReportedBytes is the size of the replicas from which a node reports although it has ample space.
	minReportedBytes = 64 << 20
	// Smaller changes of a disk or a replica are never reported.
	minDiskChange    = 16 << 20
	minReplicaChange = 4 << 20
)

// Cluster is the part of the control plane that a [Reporter] uses.
type Cluster interface {
	Map() *topology.Map
	HoldsLease() bool
	ReportDiskUsage(ctx context.Context, usage topology.DiskUsage) error
}

// Reporter keeps the disk usage of this node up to date in the map, where the leader uses it to place
// replicas. All exported fields are required.
type Reporter struct {
	Self    string
	Cluster Cluster
	// Measure returns the free space and what the storage takes. ok is false if they are unknown.
	Measure func() (free int64, f Footprint, ok bool)
	Logger  *slog.Logger

	gauge gauge
}

// Run reports until the context ends.
func (r *Reporter) Run(ctx context.Context) {
	for sleep.For(ctx, usageInterval) == nil {
		if err := r.report(ctx); err != nil && ctx.Err() == nil {
			r.Logger.Debug("cannot report the disk usage, retrying", "error", err)
		}
	}
}

func (r *Reporter) report(ctx context.Context) error {
	if !r.Cluster.HoldsLease() {
		return nil // the map may be outdated
	}
	m := r.Cluster.Map()
	if m == nil {
		return nil
	}
	free, footprint, ok := r.Measure()
	if !ok {
		return nil
	}
	now := time.Now()
	last, reported := m.Disk(r.Self)
	if reported && len(r.gauge.samples) == 0 {
		r.gauge.resume(now, last)
	}
	usage := r.gauge.observe(now, free, footprint)
	if reported && !isSignificantChange(last, usage) || len(m.Disks) == 0 && !affectsPlacement(usage) {
		return nil
	}
	return r.Cluster.ReportDiskUsage(ctx, usage)
}

// affectsPlacement reports whether a node begins to report by itself. All other nodes then follow.
func affectsPlacement(usage topology.DiskUsage) bool {
	return usage.Free < usage.Ample || totalSize(usage.Replicas) >= minReportedBytes
}

// isSignificantChange reports whether a usage is worth a Raft entry. The closer a disk is to its low
// watermark, the smaller is the change of its free space that counts.
func isSignificantChange(last, next topology.DiskUsage) bool {
	freeChanged := func(before, after int64) bool {
		return differs(before-last.Low, after-last.Low, minDiskChange)
	}
	if freeChanged(last.Free, next.Free) || freeChanged(last.Steady, next.Steady) || differs(last.Low, next.Low, minDiskChange) {
		return true
	}
	if differs(totalSize(last.Replicas), totalSize(next.Replicas), minDiskChange) {
		return true
	}
	for _, replicas := range []map[int]int64{last.Replicas, next.Replicas} {
		for index := range replicas {
			if differs(last.Replicas[index], next.Replicas[index], minReplicaChange) {
				return true
			}
		}
	}
	return false
}

// differs reports whether a size has changed by more than an eighth, and by more than minChange.
func differs(before, after, minChange int64) bool {
	return max(after-before, before-after) > max(before/8, minChange)
}
