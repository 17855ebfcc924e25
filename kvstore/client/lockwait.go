package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// lockRound is how long one request waits in the queue. It is below the timeouts of common proxies.
	lockRound = 20 * time.Second
	// lockClaim is the time to live that a waiter asks for. It renews the lock as soon as it has it,
	// so a suspended waiter delays the others only for this time.
	lockClaim = 2 * time.Second
	// lockRetry is the least time between two requests that wait.
	lockRetry = 100 * time.Millisecond
	// lockProbe is how often a waiter checks that its node responds, unless another operation has shown
	// that. After lockProbes failures in a row, it goes to the next node.
	lockProbe  = 5 * time.Second
	lockProbes = 3
	// lockCleanUp limits the request with which a waiter gives up.
	lockCleanUp = time.Second
)

// lockWaiter is one call of [Client.Lock].
type lockWaiter struct {
	client *Client
	// once makes one attempt of a request.
	once retrier
	name string
	ttl  time.Duration
	// claim doubles if it was too short to renew the lock.
	claim time.Duration
	// ticket is the place in the queue, or [kvwire.NewTicket].
	ticket string
	// id changes only after a refusal, so that the next request finds a lock whose answer was lost.
	id *api.RequestID
	// held is the last refusal, or nil before the first.
	held error
}

func newLockWaiter(c *Client, name string, ttl time.Duration) *lockWaiter {
	cfg := *c.config
	cfg.ShouldRetry = func(Retry) bool { return false }
	return &lockWaiter{
		client: c,
		once:   newRetrier(c.transport, 0, c.view.Ring, cfg),
		name:   name,
		ttl:    ttl,
		claim:  min(ttl, lockClaim),
		ticket: kvwire.NewTicket,
		id:     c.ids.next(),
	}
}

// wait returns when the client holds the lock, or has given up.
func (w *lockWaiter) wait(ctx context.Context) (*Lock, error) {
	for {
		began := time.Now()
		l, err := w.round(ctx)
		switch {
		case err == nil:
			return l, nil
		case errors.Is(err, api.ErrConditionFailed):
			w.held = cmp.Or(w.held, err)
		case ctx.Err() == nil:
			return nil, err
		}
		if sleep.For(ctx, lockRetry-time.Since(began)) != nil {
			return nil, w.giveUp(ctx, err)
		}
	}
}

// giveUp leaves the queue after the context has ended, and returns the error for the caller. last
// is the error of the last round.
func (w *lockWaiter) giveUp(ctx context.Context, last error) error {
	w.withdraw(ctx)
	if w.held == nil {
		return last
	}
	return fmt.Errorf("%w: %w", ctx.Err(), w.held)
}

// round takes a place in the queue, or presents the ticket again, and waits until a request fails.
// Only its first request is repeated on other nodes, so an outage ends the wait after the usual timeout.
func (w *lockWaiter) round(ctx context.Context) (*Lock, error) {
	ttl := w.ttl
	if w.held != nil {
		ttl = w.claim
	}
	l, err := w.ask(ctx, ttl, 0)
	if !errors.Is(err, api.ErrConditionFailed) {
		return l, err
	}
	w.held = err
	for ctx.Err() == nil {
		began := time.Now()
		l, err = w.ask(ctx, w.claim, lockRound)
		if err == nil {
			return l, nil
		}
		if !errors.Is(err, api.ErrConditionFailed) || time.Since(began) < lockRetry {
			break
		}
	}
	return nil, w.held
}

// ask asks for the lock with this time to live, and extends that to the caller's.
func (w *lockWaiter) ask(ctx context.Context, ttl, wait time.Duration) (*Lock, error) {
	began := time.Now()
	held, err := w.post(ctx, ttl, wait)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.CodeConditionFailed {
		w.ticket = cmp.Or(e.Details[kvwire.QueryTicket], w.ticket)
		w.id = w.client.ids.next()
	}
	if err != nil {
		return nil, err
	}
	if held.Token == 0 {
		return nil, api.Errorf(api.CodeBadRequest, "the answer has no token")
	}
	// The node has measured the remaining time after the request began, but perhaps much later.
	expires := earliestExpiry(began, time.Duration(held.TTL)*time.Millisecond)
	if ttl == w.ttl && time.Until(expires) > 2*ttl/3 {
		return w.client.hold(ctx, w.name, held.Token, w.ttl, expires), nil
	}
	began = time.Now()
	err = w.client.renewLock(ctx, w.name, held.Token, w.ttl)
	expires = earliestExpiry(began, w.ttl)
	if err == nil && time.Now().Before(expires) {
		return w.client.hold(ctx, w.name, held.Token, w.ttl, expires), nil
	}
	if ctx.Err() == nil { // otherwise the caller withdraws
		w.withdraw(ctx)
		w.claim = min(2*w.claim, w.ttl)
		w.id = w.client.ids.next()
	}
	return nil, cmp.Or(err, errLateAnswer)
}

// post sends the request for the lock. One that waits is not repeated.
func (w *lockWaiter) post(ctx context.Context, ttl, wait time.Duration) (api.Lock, error) {
	c := w.client
	op := &operation{id: w.id, wait: wait}
	query := url.Values{kvwire.QueryTTL: {ttl.String()}, kvwire.QueryTicket: {w.ticket}}
	if wait == 0 {
		return c.lock(ctx, c.writes, http.MethodPost, w.name, query, op)
	}
	query.Set(kvwire.QueryWait, wait.String())
	var probing sync.WaitGroup
	defer probing.Wait()
	// The node must not see the caller's deadline, or it would end the wait before that.
	waiting, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait+c.config.ReadTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	addr := c.view.Ring.Pick()
	waiting, release := c.view.WhileInUse(waiting, addr)
	defer release()
	probing.Go(func() {
		defer cancel()
		c.awaitSilence(waiting, addr)
	})
	return c.lock(waiting, w.once, http.MethodPost, w.name, query, op)
}

// awaitSilence returns when a node no longer responds, or the context ends. A node that hangs or
// loses its power leaves its connections open.
func (c *Client) awaitSilence(ctx context.Context, addr string) {
	for {
		if sleep.For(ctx, lockProbe) != nil {
			return
		}
		for failures := 0; !c.view.Ring.IsResponsive(addr); failures++ {
			if failures == lockProbes {
				return
			}
			_ = c.transport.probe(ctx, c.transport.unlimited, addr) // a response marks the node as responsive
		}
	}
}

// withdraw leaves the queue, and releases a lock that the last request has got. If that fails, the
// place lapses and the lock expires.
func (w *lockWaiter) withdraw(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lockCleanUp)
	defer cancel()
	_, _ = w.client.lock(ctx, w.once, http.MethodDelete, w.name, url.Values{kvwire.QueryTicket: {w.ticket}}, &operation{id: w.id})
}
