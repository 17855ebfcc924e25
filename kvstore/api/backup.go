package api

import "time"

// LogPosition is the position of an entry in the log of a partition.
type LogPosition struct {
	Epoch uint64 `json:"epoch"`
	LSN   uint64 `json:"lsn"`
}

// Cut has a position in the log of each partition. Each transaction is wholly before these
// positions or wholly after them. It is empty if the cluster's protocol has no transactions
// across partitions yet.
type Cut struct {
	// Ordered is set if all logs had these positions at one moment. The cut then has no write without
	// those that any client had seen before it was sent. It is not set before protocol 7.
	Ordered bool `json:"ordered,omitempty"`
	// Time is that moment, as the time of day of most nodes. It is set with Ordered.
	Time time.Time `json:"time,omitzero"`
	// Mark is different in each cut. A kvctl before release 0.7.0 reads the changes only if it is.
	Mark string `json:"mark,omitempty"`
	// Positions are in the order of the partitions.
	Positions []LogPosition `json:"positions,omitempty"`
}

// BackupLeaseTTL is how long a [BackupLease] lasts after its last renewal.
const BackupLeaseTTL = 5 * time.Second

// BackupLease acquires, renews or releases the right to write one continuous backup. The response is
// [CodeConflict] while another writer holds the lease.
type BackupLease struct {
	// Backup and Writer are random IDs, of the backup and of the process that writes it.
	Backup string `json:"backup"`
	Writer string `json:"writer"`
	// Destination names the backup in the metrics.
	Destination string `json:"destination"`
	// CutAge is the age of the last cut that the destination has, in milliseconds.
	CutAge int64 `json:"cut_age_ms"`
	// Release ends the lease, so that the next writer need not wait.
	Release bool `json:"release,omitempty"`
}

// ChangesRequest asks for the changes of some partitions.
type ChangesRequest struct {
	Logs []LogRange `json:"logs"`
	// Prefix and Databases select keys, by default all. The user must be allowed to read all selected keys.
	Prefix    []byte `json:"prefix_base64,omitempty"`
	Databases []int  `json:"databases,omitempty"`
	// Pieces accepts the changes of collections, each as a [Piece]. Without it, such a change is
	// answered with [CodeConflict].
	Pieces bool `json:"pieces,omitempty"`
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
	// Gone is set if no in-sync replica has the start of the range any more.
	Gone bool `json:"gone,omitempty"`
}

// Piece is a part of a collection as the nodes store it: its head, or one of its pages. The log has
// only such changes, so a backup copies pieces, and kvctl reads the elements from them later. No other
// client needs to understand the data.
//
// A head comes with the type and the expiry of its key. Pages come before or after their head, and
// some belong to none.
type Piece struct {
	// Generation and Number name a page among those of its key. Generation is 0 for a head.
	Generation uint64 `json:"generation,string,omitempty"`
	Number     uint64 `json:"number,omitempty"`
	Data       []byte `json:"data,omitempty"`
}
