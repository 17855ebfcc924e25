package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
)

// Copy is the status of a copy that this node receives.
type Copy struct {
	Partition uint32
	// Node receives the copy. Source sends it, and is "" while it is unknown.
	Node, Source string
	Phase        migration.Phase
	// Waiting is the reason why the copy makes no progress now, or "" if it does.
	Waiting string
	// Bytes have been received, Resumed of them in an earlier attempt. Total is
	// the approximate size of the snapshot, or 0 while it is unknown.
	Bytes, Total, Resumed uint64
	// Rate is in bytes per second. ETA is 0 if it is unknown.
	Rate float64
	ETA  time.Duration
	// Behind is the number of log entries that are still missing, as far as known.
	Behind uint64
	// Reason is the reason for the copy, and Age the time since it started.
	Reason   string
	Age      time.Duration
	Failures int
}

// Giving is a snapshot that this node holds for another one.
type Giving struct {
	Partition uint32
	To        string
	// Bytes have been sent.
	Bytes uint64
	Age   time.Duration
}

// Copies returns the copies that this node receives, and those that it sends.
func (n *Node) Copies() (received []Copy, sent []Giving) {
	for _, c := range n.migrations.all() {
		received = append(received, c.status())
	}
	slices.SortFunc(received, func(a, b Copy) int { return cmp.Compare(a.Partition, b.Partition) })
	sent = n.snapshotLeases.giving()
	slices.SortFunc(sent, func(a, b Giving) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.To, b.To))
	})
	return received, sent
}

// CopyLimits returns the limits for copies that this node applies now.
func (n *Node) CopyLimits() migration.Settings { return n.throttle.current() }

// Blocked returns the reason why this node accepts no writes for a partition
// that it leads according to the map, or "" if it does.
func (n *Node) Blocked(id uint32) (reason string) {
	r := n.Replica(id)
	if r == nil && n.storage.Damaged(id) != nil {
		return "the copy of the primary is damaged"
	}
	if r == nil {
		return "the new primary is starting"
	}
	if err := n.CheckRoom(id, ForData); err != nil {
		return err.Error()
	}
	r.do(func(sm *partition.Replica) { reason = sm.Blocked() })
	if reason == "" && !n.clock.now.isSet() {
		return "the primary waits for the time of the other nodes"
	}
	return reason
}
