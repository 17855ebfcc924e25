package lease

import (
	"errors"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// Clock measures leases: see clusterkit.Clock.
type Clock interface {
	Now() time.Duration
}

// Lease allows a node to act as a primary until its clock reaches a time.
type Lease struct {
	Session state.Session
	Until   time.Duration
	// Read is the read lease that came with it.
	Read ReadLease
}

// HoldsIn reports whether the node may act in the roles that the map gives it. It is
// false for a nil map. The map must show the session of the lease as open, because it
// then includes every earlier change of this node's roles. The clock is read last, so
// everything that the caller checked before was true while the lease was valid.
func (l Lease) HoldsIn(m *topology.Map, now time.Duration) bool {
	return m != nil && l.Session.OpenIn(m) && now < l.Until
}

// LocalSession contains what a node knows about its own sessions, and makes all
// decisions about them, without a clock or I/O. It opens a session and renews it until
// the leader has ended it. Then it continues with the next one, under a new number.
type LocalSession struct {
	// Session is the one that is open or will be opened next. Its incarnation must be
	// on disk before it is used.
	Session state.Session
	Open    bool
	// Lease is the last one that was granted.
	Lease Lease
}

// NewLocalSession returns the state before the first session of a process. last is the
// highest incarnation on its disk.
func NewLocalSession(node string, last uint64) LocalSession {
	return LocalSession{Session: state.Session{Node: node, Incarnation: last + 1}}
}

// Registered handles the outcome of a registration. If the session is not open
// afterwards, the node registers again. It uses a higher incarnation if the leader
// knows that this one was used, and otherwise the same, also after an unknown outcome.
func (t *LocalSession) Registered(verdict state.Result, err error) {
	switch {
	case err == nil:
		t.Open = true
	case errors.Is(err, fault.ErrStaleIncarnation):
		t.Session.Incarnation = max(t.Session.Incarnation, verdict.Incarnation) + 1
	}
}

// Renewed handles the answer to a renewal. asked is the clock before the request was
// sent, because the leader grants the lease later than that.
func (t *LocalSession) Renewed(asked time.Duration, resp RenewResponse) {
	if !resp.Open {
		t.Open = false
		t.Session.Incarnation++
		return
	}
	granted := Lease{Session: t.Session, Until: asked + resp.Lease, Read: resp.readLease(asked)}
	if granted.Session != t.Lease.Session || granted.Until > t.Lease.Until { // answers can overtake each other
		t.Lease = granted
	}
}
