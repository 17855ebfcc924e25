package lease

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// outcome is that of one renewal.
type outcome struct {
	// asked is the clock before the request was sent.
	asked time.Duration
	resp  RenewResponse
	err   error
}

// keep renews the session until it has ended, the node stays out, or the context ends.
//
// A renewal takes two or more round trips. So the next one does not wait for its answer, or the
// lease would run out between two answers on a slow link.
func (s *Client) keep(ctx context.Context, t *LocalSession) {
	ctx, cancel := context.WithCancel(ctx)
	var renewals sync.WaitGroup
	defer renewals.Wait()
	defer cancel()

	lease := s.leaseDuration()
	interval := lease / RenewalsPerLease
	session := t.Session
	outcomes := make(chan outcome)
	due := time.NewTimer(0)
	defer due.Stop()
	var lastAsked time.Duration
	for t.Open && !s.staysOut() {
		select {
		case <-ctx.Done():
			return
		case <-due.C:
			due.Reset(interval)
			asked := s.Clock.Now()
			lastAsked = asked
			renewals.Go(func() {
				resp, err := s.renewOnce(ctx, session, lease)
				select {
				case outcomes <- outcome{asked: asked, resp: resp, err: err}:
				case <-ctx.Done():
				}
			})
		case o := <-outcomes:
			s.renewed(t, o)
			if o.asked == lastAsked {
				due.Reset(o.pause(s.Clock.Now(), interval))
			}
		}
	}
}

// pause returns the time until the next renewal.
func (o outcome) pause(now, interval time.Duration) time.Duration {
	if o.err != nil {
		return interval / 10
	}
	latest := o.asked + interval*3/2
	return min(o.resp.Again, latest-now)
}

// renewed handles the outcome of a renewal. A later renewal may have overtaken it.
func (s *Client) renewed(t *LocalSession, o outcome) {
	if o.err != nil {
		s.Failures.Add(1)
		s.Log.Debug("cannot renew the session, retrying", "error", o.err)
		return
	}
	before := *t
	t.Renewed(o.asked, o.resp)
	if !t.Open {
		s.Log.Warn("the leader ended the session of this node, opening a new one", "incarnation", before.Session.Incarnation)
		s.Changed()
		return
	}
	s.Renewals.Add(1)
	if t.Lease == before.Lease {
		return
	}
	granted := t.Lease
	s.Lease.Store(&granted)
	s.MinMapVersion.Store(o.resp.Version)
	s.Changed()
}

// renewOnce gives up after the duration of a lease, because the lease would then have expired.
func (s *Client) renewOnce(ctx context.Context, ref state.Session, lease time.Duration) (RenewResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, lease)
	defer cancel()
	req := RenewRequest{Session: ref, Applied: s.Applied(), Version: s.State.Map().Version}
	if s.Confirm != nil {
		req.Version = s.Confirm(req.Version)
	}
	resp, err := s.Renew(ctx, req)
	if err == nil {
		err = fault.FromCode(resp.Code, resp.Message)
	}
	return resp, err
}
