package health

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// withLowDisk returns a cluster in which all nodes have reported, and only n01 is low on space.
func withLowDisk(zones string) *topology.Map {
	m := cluster(zones, 4, 3)
	m.Sizes = make([]int64, len(m.Partitions))
	m.Disks = map[string]topology.DiskUsage{}
	for _, n := range m.Nodes {
		m.Disks[n.ID] = topology.DiskUsage{Free: 2, Low: 2}
	}
	m.Disks["n01"] = topology.DiskUsage{Free: 1, Low: 2}
	return m
}

func TestSpace(t *testing.T) {
	wantWarning(t, "every node has all data", AdviseOnSpace(withLowDisk("---")))

	m := withLowDisk("----")
	wantWarning(t, "no room", AdviseOnSpace(m), "low on n01", "no other node has room")
	m.Paused = true
	wantWarning(t, "paused", AdviseOnSpace(m), "low on n01", "migration resume")
	delete(m.Disks, "n02")
	wantWarning(t, "before all reports", AdviseOnSpace(m))

	p := &m.Partitions[0]
	p.Diverted = []topology.Diversion{{From: "n01", To: "n04"}}
	wantWarning(t, "after shedding", AdviseOnSpace(m), "n01 lacks the disk space for 1 of its replicas")
	p.Members = []topology.Member{{Node: "n01"}}
	wantWarning(t, "while shedding", AdviseOnSpace(m), "n01 is low on disk space, and is moving 1 of its replicas")
}
