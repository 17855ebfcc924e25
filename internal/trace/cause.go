package trace

import "time"

// Kind is what a request has spent time on. Nodes send the numbers to each other, so a new kind goes last.
type Kind uint8

const (
	// Other is the sum of the waits for which a trace had no room, and any kind of a later release.
	Other Kind = iota
	// Execution is the time without a recorded wait. The request ran, or waited for a processor.
	Execution
	// Scan is the time in which another node read keys for a scan.
	Scan
	// Disk is a read from the storage.
	Disk
	// Client is a wait for the client to send the request, or to read the response.
	Client
	// Admission is a wait for memory, or for a slot among the heavy writes or the large requests.
	Admission
	// Backpressure is a wait for the storage to catch up with the log.
	Backpressure
	// Lock is a wait for keys that another request has latched or locked.
	Lock
	// Failover is a wait for a primary that accepts requests.
	Failover
	// Forward is a wait for the response of another node, as far as that node has not explained it.
	Forward
	// Fsync is a wait for the primary's own write-ahead log.
	Fsync
	// Follower is a wait for the acknowledgement of a follower.
	Follower
	// Commit is a wait for a commit that is not attributed to one replica, usually because it was short.
	Commit
	// Lease is the round trip in which a primary without a lease has its followers confirm it.
	Lease
	// Publish is a wait for the other nodes to take a published message.
	Publish
)

var names = [...]string{
	Other:        "other",
	Execution:    "execution",
	Scan:         "scan",
	Disk:         "disk",
	Client:       "client",
	Admission:    "admission",
	Backpressure: "backpressure",
	Lock:         "lock",
	Failover:     "failover",
	Forward:      "forward",
	Fsync:        "fsync",
	Follower:     "follower",
	Commit:       "commit",
	Lease:        "lease",
	Publish:      "publish",
}

// String returns the name of the kind in logs and reports.
func (k Kind) String() string {
	if int(k) >= len(names) {
		return names[Other]
	}
	return names[k]
}

// isWork reports whether a node works for the request during this time. Otherwise the request only waits,
// which does not make its client expensive.
func (k Kind) isWork() bool { return k == Execution || k == Scan || k == Disk }

// isLocal reports whether a cause of this kind that names no node lies on the node that has recorded it.
func (k Kind) isLocal() bool { return k != Other && k != Client && k != Failover && k != Publish }

// Cause is a kind of wait, and the node at which it lies. Node may be empty for the node that records it.
type Cause struct {
	Kind Kind   `json:"kind"`
	Node string `json:"node,omitempty"`
}

// On returns the cause as another node sees it, if node has recorded it.
func (c Cause) On(node string) Cause {
	if c.Node == "" && c.Kind.isLocal() {
		c.Node = node
	}
	return c
}

// Wait is the total time that a request has spent on one cause. The lock feature sends it between nodes as JSON.
type Wait struct {
	Cause
	Took time.Duration `json:"took"`
}
