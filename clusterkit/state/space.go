package state

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Space predicts the free space of the nodes when the planned moves are complete.
//
// A report is a snapshot of the free space and the replicas of one node. Space adds the difference
// between those replicas and the plan. So the prediction stays the same while replicas move, and does
// not depend on when the node reports or reclaims their space.
type Space struct {
	// sizes is [topology.Map.Sizes].
	sizes []int64
	disks map[string]*disk
}

// disk is the prediction for one node that has reported its usage.
type disk struct {
	topology.DiskUsage
	// incoming is what the node has yet to receive for its planned replicas.
	incoming int64
	// unplanned is the same for its learners outside the plan.
	unplanned int64
	// outgoing is the size of its replicas outside the plan.
	outgoing int64
}

// finalFree returns the free space after all moves.
func (d *disk) finalFree() int64 { return d.Free + d.outgoing - d.incoming }

// leastFree returns the free space if all replicas arrive before any leaves.
func (d *disk) leastFree() int64 { return d.Steady - d.incoming - d.unplanned }

// PredictSpace returns the prediction for the plan in the map.
func PredictSpace(m *topology.Map) *Space {
	s := &Space{sizes: m.Sizes, disks: map[string]*disk{}}
	if len(m.Disks) == 0 {
		return s
	}
	for _, n := range m.Nodes {
		usage, reported := m.Disk(n.ID)
		if !reported {
			continue
		}
		d := &disk{DiskUsage: usage}
		s.disks[n.ID] = d
		for _, size := range usage.Replicas {
			d.outgoing += size
		}
	}
	for i := range m.Partitions {
		p := &m.Partitions[i]
		for _, id := range p.Desired {
			s.count(p, id, 1)
		}
		for _, member := range p.Members {
			if d := s.disks[member.Node]; d != nil && !slices.Contains(p.Desired, member.Node) {
				d.unplanned += s.missing(p, d)
			}
		}
	}
	return s
}

// count adds a planned replica to the prediction, or removes it if times is -1.
func (s *Space) count(p *topology.Partition, nodeID string, times int64) {
	if d := s.disks[nodeID]; d != nil {
		d.incoming += times * s.missing(p, d)
		d.outgoing -= times * d.Replicas[p.Index]
	}
}

// maxSizeRatio is how much the sizes of complete replicas can differ, because of garbage and the age
// of the reports. A replica that is even smaller is still being filled.
const maxSizeRatio = 3

// missing returns the space that a disk still needs for a complete replica of the partition.
func (s *Space) missing(p *topology.Partition, d *disk) int64 {
	size, present := s.sizes[p.Index], d.Replicas[p.Index]
	if present*maxSizeRatio >= size {
		return 0
	}
	return size - present
}

// IsLow reports whether the plan leaves a node below its low watermark.
func (s *Space) IsLow(nodeID string) bool {
	d := s.disks[nodeID]
	return d != nil && d.finalFree() < d.Low
}

// isFull reports whether the plan leaves a node below its reserve, where copies to it wait.
func (s *Space) isFull(nodeID string) bool {
	d := s.disks[nodeID]
	return d != nil && d.finalFree() < d.Reserve
}

// shortfall is how far one more replica would take a node below its watermarks.
type shortfall int

const (
	// noShortfall means that the node stays above its ample watermark.
	noShortfall shortfall = iota
	belowAmple
	// unknownShortfall is that of a node without a report.
	unknownShortfall
	belowLow
	belowReserve
)

// shortfallWith returns the shortfall of a node if it also gets the partition. It relies on no space
// that the node has yet to reclaim.
func (s *Space) shortfallWith(p *topology.Partition, nodeID string) shortfall {
	d := s.disks[nodeID]
	if d == nil {
		return unknownShortfall
	}
	switch free := d.leastFree() - s.missing(p, d); {
	case free < d.Reserve:
		return belowReserve
	case free < d.Low:
		return belowLow
	case free < d.Ample:
		return belowAmple
	default:
		return noShortfall
	}
}

// canKeep reports whether a node would stay above its low watermark if it kept a replica that the
// plan takes from it.
func (s *Space) canKeep(p *topology.Partition, nodeID string) bool {
	d := s.disks[nodeID]
	return d != nil && d.finalFree()-d.Replicas[p.Index] >= d.Low
}
