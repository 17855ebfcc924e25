package lease

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// NodeIDInUse is the refusal of a node whose ID is used by another running node. It
// matches fault.ErrNodeIDInUse.
type NodeIDInUse struct {
	Reason string
	// Lease is the LeaseDuration of the cluster, or 0 if it is unknown.
	Lease time.Duration
}

func (e NodeIDInUse) Error() string { return e.Reason }

func (NodeIDInUse) Unwrap() error { return fault.ErrNodeIDInUse }

// Conflict measures how long this node's ID has been in use without interruption. The
// zero value has seen no conflict.
type Conflict struct{ since time.Time }

// electionTime is how long the election of a new Raft leader may take.
const electionTime = 4 * raftnode.ElectionTimeout

// conflictGrace is how long a node accepts that its ID is in use. The session of its
// predecessor may have to expire first, and a new leader restarts that time.
func conflictGrace(lease time.Duration) time.Duration {
	return 2*SessionTimeout(lease) + electionTime
}

// Outlasts handles the outcome of the next attempt. It reports whether the ID has been
// in use for longer than a predecessor that has stopped can explain.
func (c *Conflict) Outlasts(outcome error, lease time.Duration) bool {
	if !errors.Is(outcome, fault.ErrNodeIDInUse) {
		c.since = time.Time{}
		return false
	}
	if c.since.IsZero() {
		c.since = time.Now()
	}
	return time.Since(c.since) > conflictGrace(lease)
}
