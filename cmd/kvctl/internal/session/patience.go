package session

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// shouldRetry decides on the failed requests of all commands. It says why kvctl waits, and
// ends the retries after --timeout, however long the command itself may take.
func (k *Session) shouldRetry(r client.Retry) bool {
	if e, ok := errors.AsType[*api.Error](r.Cause); ok && e.Details["reason"] == api.ReasonBehindLarge {
		k.behindLarge.Add(1)
	}
	if r.Stalled >= k.Timeout || WrongToken(r) {
		return false
	}
	if r.Stalled >= NoticeDelay {
		k.Notices.Printf("still waiting, for up to %v, for the cluster at %s: %v", k.Timeout, strings.Join(k.Endpoints, ", "), r.Cause)
	}
	return true
}

// largePatience is how long [Session.OutlastLarge] waits. A large request commits within a minute, and
// then applies its writes.
const largePatience = 2 * time.Minute

// OutlastLarge calls do again if its --timeout has ended while it waited for the large request of another
// client. The cluster is healthy then, and a long command should not lose its work.
func (k *Session) OutlastLarge(ctx context.Context, do func() error) error {
	began := time.Now()
	for {
		before := k.behindLarge.Load()
		err := do()
		hasWaited := errors.Is(err, api.ErrUnavailable) && k.behindLarge.Load() > before
		if !hasWaited || ctx.Err() != nil || time.Since(began) >= largePatience {
			return err
		}
		k.Notices.Printf("still waiting, for up to %v, for another client's large request", largePatience)
	}
}

// WrongToken reports whether the only nodes that have answered belong to another cluster than
// the token. Waiting does not change that.
func WrongToken(r client.Retry) bool { return r.Stalled >= NoticeDelay && identity.IsMismatch(r.Cause) }

// Monitor passes the status of the cluster to see periodically, until stop is called. It is for
// requests that stay open: these do not fail when a node hangs or a partition stops.
func (k *Session) Monitor(ctx context.Context, c *client.Client, see func(*client.Status, error)) (stop func()) {
	return every(ctx, min(k.Timeout, DefaultTimeout)/2, func(ctx context.Context) {
		if status, err := c.Status(ctx); ctx.Err() == nil {
			see(status, err)
		}
	})
}

// Outage returns why a partition is unavailable, or nil.
func Outage(s *client.Status, p client.Partition) error {
	if p.Blocked == "" && s.Health(p) != client.Unavailable {
		return nil
	}
	return api.Errorf(api.CodeUnavailable, "%s is unavailable: %s", p.ID, cmp.Or(p.Blocked, "too few of its nodes are up"))
}
