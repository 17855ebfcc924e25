package api

// The routes with which a backup keeps transactions whole. The user must be allowed to read all keys.
const (
	// PathCut answers GET with a [Cut].
	PathCut = "/v1/backup/cut"
	// PathChanges takes a POST with a [ChangesRequest], and answers with a [ChangesAnswer].
	PathChanges = "/v1/backup/changes"
)

// LogPosition is the position of an entry in the log of a partition.
type LogPosition struct {
	Epoch uint64 `json:"epoch"`
	LSN   uint64 `json:"lsn"`
}

// Cut has a position in the log of each partition. Each transaction is wholly before these
// positions or wholly after them. It is empty if the cluster's protocol has no transactions
// across partitions yet.
type Cut struct {
	// Mark is the same in two cuts only if no transaction across partitions has committed
	// between them.
	Mark string `json:"mark,omitempty"`
	// Positions are in the order of the partitions.
	Positions []LogPosition `json:"positions,omitempty"`
}

// ChangesRequest asks for the changes of some partitions.
type ChangesRequest struct {
	Logs []LogRange `json:"logs"`
}

// LogRange selects committed entries in the log of a partition.
type LogRange struct {
	Partition int `json:"partition"`
	// After is the position before the first entry. Without it, the answer has only the position
	// of the last entry.
	After LogPosition `json:"after,omitzero"`
	// Through is the position of the last entry. Without it, the range ends with the log.
	Through LogPosition `json:"through,omitzero"`
}

// ChangesAnswer has the changes of at least one of the requested partitions. The client asks
// again for the others.
type ChangesAnswer struct {
	Logs []LogChanges `json:"logs"`
}

// LogChanges has the first changes in a [LogRange].
type LogChanges struct {
	Partition int `json:"partition"`
	// Changes are in the order of the log. Their times to live count from the answer. A value
	// that has expired since is reported as deleted.
	Changes []Change `json:"changes,omitempty"`
	// Reached is the position after the changes, and More is set if the range goes on.
	Reached LogPosition `json:"reached,omitzero"`
	More    bool        `json:"more,omitempty"`
	// Gone is set if the primary's log does not have the range any more.
	Gone bool `json:"gone,omitempty"`
}
