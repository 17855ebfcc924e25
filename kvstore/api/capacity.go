package api

// Usage is the data that clients have in a partition. It counts one copy.
type Usage struct {
	Keys int64 `json:"keys"`
	// Expiring is the number of keys with a time to live.
	Expiring int64 `json:"expiring"`
	// Bytes is the size of the keys and their values, without any overhead. A collection is one key,
	// and counts with its stored size.
	Bytes int64 `json:"bytes"`
	// Behind is set if the figures lack writes of the last seconds, because the node is too
	// busy to count them now.
	Behind bool `json:"behind,omitempty"`
	// Databases has the share of each database. It is nil if all keys are in database 0.
	Databases *[Databases]Usage `json:"databases,omitempty"`
}

// In returns the share of a database.
func (u Usage) In(database int) Usage {
	switch {
	case u.Databases != nil:
		return u.Databases[database]
	case database == 0:
		return u
	default:
		return Usage{}
	}
}

// Plus returns the sum of two usages, without the shares of the databases.
func (u Usage) Plus(v Usage) Usage {
	return Usage{Keys: u.Keys + v.Keys, Expiring: u.Expiring + v.Expiring, Bytes: u.Bytes + v.Bytes, Behind: u.Behind || v.Behind}
}

// NodeState is what one node has found out about another one, or about itself.
type NodeState struct {
	Node string `json:"node"`
	// Answers reports whether the node has answered within a second. Nodes that the
	// majority has declared dead are not asked.
	Answers bool `json:"answers"`
	// Degraded is the reason why the node is degraded, such as "slow_disk", or "".
	Degraded string `json:"degraded,omitempty"`
	// Resources is nil if the node does not answer.
	Resources *Resources `json:"resources,omitempty"`
}

// Resources describes the process of a node and its disk.
type Resources struct {
	// Version is the version of the program.
	Version string `json:"version"`
	// UptimeSeconds is the time since the node was started.
	UptimeSeconds int64 `json:"uptime_seconds"`
	// MemoryBytes is the memory of the process, without files that the kernel caches for it.
	MemoryBytes int64 `json:"memory_bytes"`
	// ResidentBytes also includes the parts of mapped files that are in memory.
	ResidentBytes int64 `json:"resident_bytes"`
	// MemoryLimitBytes is the memory of the container, or else of the machine. It is 0 if that
	// is unknown.
	MemoryLimitBytes int64 `json:"memory_limit_bytes,omitempty"`
	// Disk is nil if the node cannot measure its disk.
	Disk *Disk `json:"disk,omitempty"`
}

// Disk describes the file system that holds the data of a node.
type Disk struct {
	// UsedBytes is the space that the log and the data of this node take.
	UsedBytes int64 `json:"used_bytes"`
	// FreeBytes is the space that the node can still use, and TotalBytes the size of the file system.
	FreeBytes  int64 `json:"free_bytes"`
	TotalBytes int64 `json:"total_bytes"`
	// The node warns if less than LowBytes are free, and refuses new data below ReserveBytes.
	LowBytes     int64 `json:"low_bytes"`
	ReserveBytes int64 `json:"reserve_bytes"`
	// ReclaimableBytes estimates the part of UsedBytes that former replicas take, and that the node is
	// going to free.
	ReclaimableBytes int64 `json:"reclaimable_bytes,omitempty"`
}

// Low reports whether so little space is free that an operator should act.
func (d Disk) Low() bool { return d.FreeBytes < d.LowBytes }
