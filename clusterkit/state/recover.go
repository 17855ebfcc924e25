package state

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// RecoveredProcess is the process of every node in a recovered map. The data directories
// remember it, so the first registration of a survivor never counts as a disk that was reset.
const RecoveredProcess = "recovered"

// Recovery turns the last map of a cluster that has lost its majority into the first map of a
// cluster of the survivors.
type Recovery struct {
	ClusterUUID string
	// Survivors are the IDs of nodes of the map, sorted.
	Survivors []string
	// Epoch is the new epoch of all partitions.
	Epoch uint64
}

// HighestEpoch returns the highest epoch of any partition.
func HighestEpoch(m *topology.Map) (epoch uint64) {
	for i := range m.Partitions {
		epoch = max(epoch, m.Partitions[i].Epoch)
	}
	return epoch
}

// Surviving returns the copies from which a partition continues. These are the in-sync copies
// of the survivors. Without one, it is an eligible copy, or else the oldest, because a newer
// one is more likely to be half made. complete is true in the first case.
func (r Recovery) Surviving(m *topology.Map, p *topology.Partition) (copies []topology.Member, complete bool) {
	if copies = r.held(m, p.InSync); len(copies) > 0 {
		return copies, true
	}
	if copies = r.held(m, p.Members); len(copies) == 0 {
		return nil, false
	}
	return []topology.Member{slices.MinFunc(copies, func(a, b topology.Member) int {
		return cmp.Or(compareBool(IsEligible(p, b), IsEligible(p, a)), cmp.Compare(a.Incarnation, b.Incarnation), compareBool(m.Present(b), m.Present(a)))
	})}, false
}

// held returns the copies that are on the current stores of the survivors.
func (r Recovery) held(m *topology.Map, copies []topology.Member) []topology.Member {
	return slices.DeleteFunc(slices.Clone(copies), func(c topology.Member) bool {
		return !slices.Contains(r.Survivors, c.Node) || m.Node(c.Node).Store != c.Store
	})
}

// Map returns the first map of the new cluster. No node is up in it, so the survivors become
// primaries when they register. Drains and a pause end, because they would keep new copies away.
func (r Recovery) Map(last *topology.Map) *topology.Map {
	m := *last
	m.Version++
	m.ClusterUUID, m.RecoveredFrom = r.ClusterUUID, last.ClusterUUID
	m.Protocol, m.Paused = max(last.Protocol, protocol.Recovery), false
	if m.MinInSyncOrigin == topology.OriginDefault { // as in a new cluster, one node can accept writes
		m.Config = wantInSync(wantInSync(m.Config, 1), DefaultMinInSync(m.Config.ReplicationFactor))
	}
	m.Nodes, m.Removed = nil, slices.Clone(last.Removed)
	for _, n := range last.Nodes {
		if !slices.Contains(r.Survivors, n.ID) {
			m.Removed = append(m.Removed, topology.RemovedNode{ID: n.ID, RaftID: n.RaftID, Incarnation: n.Incarnation})
			continue
		}
		n.Alive, n.Stopping, n.Draining, n.Process = false, false, false, RecoveredProcess
		n.Evacuating = false
		m.Nodes = append(m.Nodes, n)
	}
	m.Removed = m.Removed[max(0, len(m.Removed)-maxRemoved):]
	m.Partitions = slices.Clone(last.Partitions)
	for i := range m.Partitions {
		r.partition(last, &m.Partitions[i])
		m.Partitions[i].Recovered = len(m.Partitions[i].InSync) < m.Config.MinInSync
	}
	return &m
}

// partition leaves only the copies of the survivors in a partition.
func (r Recovery) partition(last *topology.Map, p *topology.Partition) {
	copies, complete := r.Surviving(last, p)
	assigned := IsAssigned(p)
	touch(p, "recovered after the majority was lost")
	p.Members = r.held(last, p.Members)
	if len(copies) == 0 {
		n := last.Node(r.Survivors[p.Index%len(r.Survivors)])
		copies = []topology.Member{{Node: n.ID, Store: n.Store, Incarnation: p.Version}}
		p.Members, p.Began = copies, p.Version
	}
	if assigned && !complete {
		p.Reason = "recovered without a complete copy: acknowledged writes may be lost"
		p.Forced++
	}
	p.Epoch, p.Primary, p.InSync = r.Epoch, "", copies
	p.Departures = nil
	p.Eligible = nil
	setPlan(p, nil, nil)
	for _, c := range copies {
		p.Desired = append(p.Desired, c.Node)
	}
}

// settleRecovered ends the recovery of each partition that has its in-sync copies again. The
// change that has caused this has also raised the version of the partition.
func settleRecovered(next *topology.Map) {
	done := func(p topology.Partition) bool { return p.Recovered && len(p.InSync) >= next.Config.MinInSync }
	if !slices.ContainsFunc(next.Partitions, done) {
		return
	}
	next.Partitions = slices.Clone(next.Partitions)
	for i, p := range next.Partitions {
		next.Partitions[i].Recovered = p.Recovered && !done(p)
	}
}

// EncodeSnapshot returns the content of a snapshot with this map.
func EncodeSnapshot(m *topology.Map) ([]byte, error) {
	return json.Marshal(snapshotState{Format: snapshotFormat, Map: m})
}
