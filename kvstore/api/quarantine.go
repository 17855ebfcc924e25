package api

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// Quarantine lists the quarantined replicas of all nodes.
type Quarantine struct {
	// Replicas are sorted by partition, and then from the oldest data to the newest.
	Replicas []QuarantinedReplica `json:"replicas"`
	// Unreachable are the nodes that did not respond, and may have more.
	Unreachable []string `json:"unreachable,omitempty"`
}

// QuarantinedReplica is a former replica with writes that its partition lacks.
type QuarantinedReplica struct {
	// ID is unique in the cluster, such as "partition-3-5.120@node-2".
	ID        string      `json:"id"`
	Node      string      `json:"node"`
	Partition int         `json:"partition"`
	Loss      kvwire.Loss `json:"loss"`
	// Time is when the node found the loss.
	Time time.Time `json:"time,omitzero"`
	// The partition lacks the log entries that follow After, through Last.
	After LogPosition `json:"after"`
	Last  LogPosition `json:"last"`
	// Bytes is the disk space that the replica takes.
	Bytes int64 `json:"bytes"`
	// Problem says why the replica cannot be exported now, or is empty.
	Problem string `json:"problem,omitempty"`
}

// QuarantinePage is a part of the data of a quarantined replica.
type QuarantinePage struct {
	// Items has each unexpired key on only one page. Collections come as a [Piece] for each head and page.
	Items []Change `json:"items,omitempty"`
	// Intents are the unfinished transactions that have locked keys in this replica.
	Intents []QuarantinedIntent `json:"intents,omitempty"`
	// Staged has the writes of large requests that this replica has stored, but not applied yet.
	Staged []StagedWrites `json:"staged,omitempty"`
	// Decided has the writes of transactions that have committed in this replica, for other partitions.
	Decided []DecidedWrites `json:"decided,omitempty"`
	// Incomplete is set if the replica or its file is corrupt, and lacks keys whose names are unknown.
	Incomplete bool `json:"incomplete,omitempty"`
	// Next is the cursor of the next page, or 0 after the last one.
	Next int64 `json:"next,omitempty"`
}

// QuarantinedIntent is the lock of an unfinished transaction.
type QuarantinedIntent struct {
	// Slot identifies the intent in its replica, and Position in [DecidedWrites].
	Slot     int         `json:"slot"`
	Position LogPosition `json:"position"`
}

// StagedWrites are a part of the writes of a large request. They count only if the request has committed.
type StagedWrites struct {
	// Slot is that of the request's intent.
	Slot int `json:"slot"`
	// Index numbers the parts from 0. A replica applies and deletes them in this order.
	Index   int      `json:"index"`
	Changes []Change `json:"changes,omitempty"`
}

// DecidedWrites are the writes of a committed transaction to one partition. A replica of that partition
// lacks them if it still has the intent.
type DecidedWrites struct {
	Partition int         `json:"partition"`
	Intent    LogPosition `json:"intent"`
	Changes   []Change    `json:"changes,omitempty"`
}
