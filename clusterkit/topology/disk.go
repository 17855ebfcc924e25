package topology

// DiskUsage is what a node has reported about its disk. All sizes are in bytes.
//
// The three watermarks are amounts of free space, with Reserve < Low < Ample. The distance between
// two of them keeps replicas from moving back and forth.
type DiskUsage struct {
	// Store is the store of the node at the time of the report. The cluster sets it.
	Store string `json:"store"`
	// Free is the space that is left beside Replicas. It includes what the node is about to reclaim,
	// and what unfinished copies take.
	Free int64 `json:"free"`
	// Steady is the part of Free that has been available for a while. Only that is used for the
	// replicas of other nodes.
	Steady int64 `json:"steady"`
	// Reserve is the watermark below which copies to the node wait.
	Reserve int64 `json:"reserve"`
	// Low is the watermark below which the node sheds replicas.
	Low int64 `json:"low"`
	// Ample is the watermark down to which the node takes shed replicas, including its own.
	Ample int64 `json:"ample"`
	// Replicas has the size of each replica with data, by partition index.
	Replicas map[int]int64 `json:"replicas,omitempty"`
}

// Diversion records that a replica is planned on To, because From has no room for it. The balanced
// plan has it on From, so it returns there when From has room.
type Diversion struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// Disk returns the last report about the current store of a node, and whether there is one.
func (m *Map) Disk(nodeID string) (DiskUsage, bool) {
	usage, reported := m.Disks[nodeID]
	n := m.Node(nodeID)
	if !reported || n == nil || n.Store != usage.Store {
		return DiskUsage{}, false
	}
	return usage, true
}
