package api

// Throttle limits the resources that copying partitions may use on a node. Fields
// that are left out keep their current values.
type Throttle struct {
	// BytesPerSecond is the maximum rate at which a node receives copies, and
	// separately the maximum rate at which it sends them. 0 means unlimited.
	BytesPerSecond *int64 `json:"bytes_per_second,omitempty"`
	// Copies is the maximum number of snapshots that a node receives at the same
	// time, and separately the maximum number that it sends.
	Copies *int `json:"copies,omitempty"`
}

// Migrations describes the copies that one node receives and sends.
type Migrations struct {
	Node string `json:"node"`
	// Paused is true while moves are paused. Copies for partitions that have too
	// few continue.
	Paused   bool          `json:"paused"`
	Throttle ThrottleState `json:"throttle"`
	// Migrations are the copies that the node receives, sorted by partition.
	Migrations []Migration `json:"migrations"`
	// Giving are the snapshots that the node holds for others.
	Giving []Giving `json:"giving"`
	// Garbage is the data of former copies that is not deleted yet.
	Garbage Garbage `json:"garbage"`
}

// Progress is the state of the migrations in the whole cluster.
type Progress struct {
	// Rebalance is nil if no running node has a replica to receive.
	Rebalance *Rebalance `json:"rebalance,omitempty"`
}

// Rebalance adds up all migrations since the last moment at which none was pending. A node that
// restarts forgets its complete ones.
type Rebalance struct {
	// Copies of TotalCopies replicas are complete.
	Copies      int `json:"copies"`
	TotalCopies int `json:"total_copies"`
	// Bytes have been received. Total is an estimate that includes the migrations in the queue.
	Bytes uint64 `json:"bytes"`
	Total uint64 `json:"total"`
	// Rate is in bytes per second. ETA is in seconds, or 0 if it is unknown.
	Rate float64 `json:"rate"`
	ETA  float64 `json:"eta_seconds"`
	// Throttle is the rate limit of each node, if it is below the default or the rate comes near it.
	Throttle int64 `json:"throttle_bytes_per_second,omitempty"`
	Paused   bool  `json:"paused,omitempty"`
}

// ThrottleState is the throttle that a node currently applies.
type ThrottleState struct {
	BytesPerSecond int64 `json:"bytes_per_second"`
	Copies         int   `json:"copies"`
	// Override is the throttle that was set for the whole cluster, if any.
	Override *Throttle `json:"override,omitempty"`
}

// Migration is a copy of a partition that a node receives.
type Migration struct {
	Partition string `json:"partition"`
	// Node receives the copy. Source sends it, and is "" while it is unknown.
	Node   string `json:"node"`
	Source string `json:"source,omitempty"`
	// Phase is one of "waiting", "copying snapshot", "catching up by log",
	// "comparing digests", "in sync".
	Phase string `json:"phase"`
	// Waiting is the reason why the copy makes no progress now, or "" if it does.
	Waiting string `json:"waiting,omitempty"`
	// Bytes is the size of the keys and values received so far, and Total the
	// approximate size of the snapshot, or of the missing part of the log. Total
	// is 0 while it is unknown.
	Bytes uint64 `json:"bytes"`
	Total uint64 `json:"total"`
	// Resumed is the part of Bytes that an earlier attempt had already received.
	Resumed uint64 `json:"resumed"`
	// Rate is the current rate in bytes per second. ETA is the estimated time in
	// seconds until Total is reached, or 0 if it is unknown.
	Rate float64 `json:"rate"`
	ETA  float64 `json:"eta_seconds"`
	// Behind is the number of log entries that are still missing, as far as known.
	Behind uint64 `json:"behind"`
	// Reason is the reason for the copy, and Seconds the time since it started.
	Reason  string  `json:"reason"`
	Seconds float64 `json:"seconds"`
	// Failures is the number of failed attempts.
	Failures int `json:"failures"`
}

// Giving is a snapshot that a node holds for another.
type Giving struct {
	Partition string `json:"partition"`
	To        string `json:"to"`
	// Bytes is the amount of data sent so far.
	Bytes uint64 `json:"bytes"`
	// Seconds is the time for which the snapshot has been held.
	Seconds float64 `json:"seconds"`
}

// Garbage is the data of former copies that is not deleted yet.
type Garbage struct {
	// Copies is the number of former copies that still have data.
	Copies int `json:"copies"`
	// DeletedKeys and Reclaims count deleted keys and reclaims of disk space since
	// the start of the node.
	DeletedKeys uint64 `json:"deleted_keys"`
	Reclaims    uint64 `json:"reclaims"`
	// Bytes is [Disk.ReclaimableBytes].
	Bytes int64 `json:"bytes"`
}
