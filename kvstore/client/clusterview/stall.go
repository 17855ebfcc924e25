package clusterview

import (
	"errors"
	"net"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// This file records for how long the attempts of a request have failed, and why.

// maxAttempt is the most that one attempt adds to a stall. A verification or a watch may work
// for minutes before it fails.
const maxAttempt = 6 * time.Second

// Stall is a series of failed attempts. Answer is the type of the errors that a node sends. These
// say more than a failure to reach it. A Stall is not safe for concurrent use.
type Stall[Answer error] struct {
	// Duration is the time that the attempts and the pauses between them took.
	Duration time.Duration
	// Cause is the recent failure that says most about the cluster. An endpoint without a node
	// does not hide the answer of another.
	Cause error

	endpoint string // of Cause
	updated  time.Time
}

// BeginStall returns an empty stall. Call it before the first attempt.
func BeginStall[Answer error]() Stall[Answer] { return BeginStallAt[Answer](time.Now()) }

// BeginStallAt is like [BeginStall], if the first attempt has begun earlier.
func BeginStallAt[Answer error](t time.Time) Stall[Answer] { return Stall[Answer]{updated: t} }

// Add records a failed attempt.
func (s *Stall[Answer]) Add(endpoint string, err error) {
	now := time.Now()
	s.Duration += min(now.Sub(s.updated), maxAttempt)
	s.updated = now
	if s.Cause == nil || endpoint == s.endpoint || weight[Answer](err) > weight[Answer](s.Cause) {
		s.Cause = err
		s.endpoint = endpoint
	}
}

// weight ranks a failure by how much it says about the cluster.
func weight[Answer error](err error) int {
	switch {
	case errors.As(err, new(Answer)):
		return 3
	case identity.IsMismatch(err):
		return 2
	case NotConnected(err):
		return 0
	default:
		return 1
	}
}

// NotConnected reports whether err is a failure to open a connection.
func NotConnected(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}
