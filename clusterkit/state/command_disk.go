package state

import (
	"maps"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// maxDiskBytes limits the sizes in a report, so that the sum over all partitions cannot overflow.
const maxDiskBytes = 1 << 48

// ReportDisk records the disk usage of a node.
type ReportDisk struct {
	Session Session            `json:"session"`
	Usage   topology.DiskUsage `json:"usage"`
}

func (ReportDisk) kind() commandKind { return kindReportDisk }

func (c ReportDisk) apply(m *topology.Map, _ uint64) (*topology.Map, Result) {
	switch {
	case m == nil:
		return m, refuse(fault.CodeNoCluster, "")
	case !c.Session.OpenIn(m):
		return m, refuse(fault.CodeStale, "session %d of %s is not open", c.Session.Incarnation, c.Session.Node)
	case !isValidUsage(c.Usage, len(m.Partitions)):
		return m, refuse(fault.CodeBadRequest, "a disk usage needs Steady <= Free, Reserve < Low < Ample, "+
			"sizes from 0 to %d bytes, and partitions from 0 to %d", int64(maxDiskBytes), len(m.Partitions)-1)
	}
	disks := map[string]topology.DiskUsage{}
	for _, n := range m.Nodes {
		if usage, reported := m.Disk(n.ID); reported {
			disks[n.ID] = usage
		}
	}
	disks[c.Session.Node] = c.Usage
	e := newEdit(m)
	e.rest = append(e.rest, func(next *topology.Map) {
		next.Disks = disks
		next.Sizes = partitionSizes(next, c.Session.Node)
	})
	return e.result(), Result{}
}

// partitionSizes returns the sizes after a report. Each partition that is in sync on the reporting node
// gets the size of its largest replica. The others keep theirs, because the new node of a replica may
// report later than the old one.
func partitionSizes(m *topology.Map, reporter string) []int64 {
	sizes := make([]int64, len(m.Partitions))
	copy(sizes, m.Sizes)
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if !hasInSyncReplica(m, p, reporter) {
			continue
		}
		sizes[i] = 0
		for _, member := range p.Members {
			if m.Present(member) {
				sizes[i] = max(sizes[i], m.Disks[member.Node].Replicas[i])
			}
		}
	}
	return sizes
}

func isValidUsage(u topology.DiskUsage, partitions int) bool {
	for index := range u.Replicas {
		if index < 0 || index >= partitions {
			return false
		}
	}
	sizes := slices.AppendSeq([]int64{u.Free, u.Steady, u.Reserve, u.Ample}, maps.Values(u.Replicas))
	inRange := slices.Min(sizes) >= 0 && slices.Max(sizes) <= maxDiskBytes
	return inRange && u.Steady <= u.Free && u.Reserve < u.Low && u.Low < u.Ample
}

// setPlan sets the planned nodes of a partition. It keeps the diversions and pins that fit them.
func setPlan(p *topology.Partition, nodes []string, diverted []topology.Diversion) {
	pinned := p.Pinned
	p.Desired = slices.Clone(nodes)
	p.Diverted = nil
	p.Pinned = nil
	for _, d := range diverted {
		if slices.Contains(nodes, d.To) && !slices.Contains(nodes, d.From) {
			p.Diverted = append(p.Diverted, d)
		}
	}
	for _, id := range pinned {
		if slices.Contains(nodes, id) {
			p.Pinned = append(p.Pinned, id)
		}
	}
}
