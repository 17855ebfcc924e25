// Package stall records for how long the attempts of a request have failed, and why.
package stall

import (
	"errors"
	"net"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// maxAttempt is the most that one attempt adds to a stall. A verification or a watch may work
// for minutes before it fails.
const maxAttempt = 6 * time.Second

// Stall is a series of failed attempts. It is not safe for concurrent use.
type Stall struct {
	// Duration is the time that the attempts and the pauses between them took.
	Duration time.Duration
	// Cause is the recent failure that says most about the cluster. An endpoint without a node
	// does not hide the answer of another.
	Cause error

	endpoint string // of Cause
	updated  time.Time
}

// Begin returns an empty stall. Call it before the first attempt.
func Begin() Stall { return BeginAt(time.Now()) }

// BeginAt is like [Begin], if the first attempt has begun earlier.
func BeginAt(t time.Time) Stall { return Stall{updated: t} }

// Add records a failed attempt.
func (s *Stall) Add(endpoint string, err error) {
	now := time.Now()
	s.Duration += min(now.Sub(s.updated), maxAttempt)
	s.updated = now
	if s.Cause == nil || endpoint == s.endpoint || weight(err) > weight(s.Cause) {
		s.Cause, s.endpoint = err, endpoint
	}
}

func weight(err error) int {
	switch {
	case errors.As(err, new(*api.Error)):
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
