package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// lockRetry is how often the client tries to get a lock that is held.
const lockRetry = 100 * time.Millisecond

// Lock is a lock that this client holds, or has held. The client renews it until Unlock.
//
// A holder that was suspended for longer than the time to live has lost the lock, and may
// not notice that at once. So protect what the lock is for with its Token: put [Lock.Check]
// first in the batches that write to the cluster, and let other systems refuse tokens that
// are lower than one that they have seen.
type Lock struct {
	Name string
	// Token is higher than that of every earlier holder.
	Token uint64

	client *Client
	ctx    context.Context
	cancel context.CancelFunc
	done   chan struct{}

	expires *atomic.Pointer[time.Time]
}

// Lock waits until it holds the lock with this name. The lock expires if the client cannot
// renew it for the time to live, at least one second. To elect a leader, let all candidates
// call Lock with the same name.
func (c *Client) Lock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	for {
		// An attempt is remembered for a while, so that it can be repeated. A look is not.
		look := &operation{want: wantBody, maxAnswer: maxErrorBytes, decode: func([]byte) error { return nil }}
		_, err := c.do(ctx, c.reads, http.MethodGet, api.PathLocks+url.PathEscape(name), nil, look)
		if err == nil {
			err = api.ErrConditionFailed
		}
		var l *Lock
		if errors.Is(err, api.ErrNotFound) {
			l, err = c.TryLock(ctx, name, ttl)
		}
		if !errors.Is(err, api.ErrConditionFailed) {
			return l, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("lock %s: %w: %w", quote(name), ctx.Err(), err)
		case <-time.After(lockRetry):
		}
	}
}

// TryLock is like Lock, but returns [api.ErrConditionFailed] if the lock is held.
func (c *Client) TryLock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	began := time.Now()
	held, err := c.lock(ctx, http.MethodPost, name, url.Values{api.QueryTTL: {ttl.String()}})
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", quote(name), err)
	}
	if time.Since(began) >= ttl {
		return nil, fmt.Errorf("lock %s: %w", quote(name), api.Errorf(api.CodeConditionFailed, "the answer came after the time to live"))
	}
	l := &Lock{Name: name, Token: held.Token, client: c, done: make(chan struct{}), expires: new(atomic.Pointer[time.Time])}
	l.expires.Store(new(began.Add(ttl)))
	l.ctx, l.cancel = context.WithCancel(context.WithoutCancel(ctx))
	go l.renew(ttl)
	return l, nil
}

// lock sends a request about a lock.
func (c *Client) lock(ctx context.Context, method, name string, query url.Values) (held api.Lock, err error) {
	op := &operation{id: c.ids.next(), maxAnswer: maxErrorBytes}
	if method != http.MethodDelete {
		op.want, op.decode = wantBody, func(body []byte) error { return json.Unmarshal(body, &held) }
	}
	_, err = c.write(ctx, method, api.PathLocks+url.PathEscape(name)+"?"+query.Encode(), nil, op)
	return held, err
}

// renew renews the lock until it is released or lost.
func (l *Lock) renew(ttl time.Duration) {
	defer close(l.done)
	defer l.cancel()
	for l.ctx.Err() == nil {
		// A renewal is due when two thirds of the time remain, however long the last one took.
		expires := l.Expires()
		remaining := time.Until(expires)
		select {
		case <-l.ctx.Done():
			return
		case <-time.After(min(max(remaining-2*ttl/3, ttl/20), remaining)):
		}
		began := time.Now()
		if !began.Before(expires) {
			return
		}
		ctx, cancel := context.WithDeadline(l.ctx, expires)
		_, err := l.client.lock(ctx, http.MethodPut, l.Name, url.Values{api.QueryTTL: {ttl.String()}, api.QueryToken: {l.token()}})
		cancel()
		if errors.Is(err, api.ErrConditionFailed) {
			return
		}
		if err == nil {
			l.expires.Store(new(began.Add(ttl)))
		}
	}
}

func (l *Lock) token() string { return strconv.FormatUint(l.Token, 10) }

// Context returns a context that ends when the lock is released or lost.
func (l *Lock) Context() context.Context { return l.ctx }

// Expires returns the earliest time at which the lock can expire. Each renewal moves it.
// Work that needs time to stop should begin to stop before then.
func (l *Lock) Expires() time.Time { return *l.expires.Load() }

// Check returns a command that fails if the lock is no longer held. Put it first in a
// [Client.Batch]: the batch then takes effect only as long as this client holds the lock.
// The other keys of the batch need the same {tag} as the name of the lock.
func (l *Lock) Check() api.Command {
	return api.Command{Op: api.OpCheck, Key: []byte(api.LockKey(l.Name)), Value: []byte(l.token())}
}

// Unlock releases the lock. The error matches [api.ErrConditionFailed] if the lock was lost
// before.
func (l *Lock) Unlock(ctx context.Context) error {
	l.cancel()
	<-l.done
	if _, err := l.client.lock(ctx, http.MethodDelete, l.Name, url.Values{api.QueryToken: {l.token()}}); err != nil {
		return fmt.Errorf("unlock %s: %w", quote(l.Name), err)
	}
	return nil
}
