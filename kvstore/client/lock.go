package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// Lock is a lock that this client holds, or has held. The client renews it until Unlock.
//
// A holder that was suspended for longer than the time to live has lost the lock, and may
// not notice that at once. So protect what the lock is for with its Token: put [Lock.Check]
// first in the batches that write to the cluster, or call [Tx.Check]. Let other systems
// refuse tokens that are lower than one that they have seen.
//
// The lock is also lost when the endpoints come to lead to another cluster.
type Lock struct {
	Name string
	// Token is higher than that of every earlier holder.
	Token uint64

	client *Client
	// cluster has granted the lock.
	cluster *clusterview.Cluster
	ctx     context.Context
	cancel  context.CancelFunc
	done    chan struct{}

	expires *atomic.Pointer[time.Time]
}

// Lock waits until it holds the lock with this name. Waiters get the lock in the order of their
// arrival. The lock expires if the client cannot renew it for the time to live, at least one
// second. To elect a leader, let all candidates call Lock with the same name.
//
// If the context ends while another client holds the lock, the error matches both that of the
// context and [api.ErrConditionFailed]. Lock first leaves the queue, which takes at most a second.
func (c *Client) Lock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	l, err := newLockWaiter(c, name, ttl).wait(clusterview.Pin(ctx))
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", quote(name), err)
	}
	return l, nil
}

// TryLock is like Lock, but returns [api.ErrConditionFailed] if the lock is held or has waiters.
func (c *Client) TryLock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	l, err := c.tryLock(clusterview.Pin(ctx), name, ttl)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", quote(name), err)
	}
	return l, nil
}

// Locks returns a page of the held locks whose names begin with a prefix. cursor is "" for the first page, and
// then that of the previous one.
func (c *Client) Locks(ctx context.Context, prefix, cursor string) (api.LockPage, error) {
	var page api.LockPage
	query := url.Values{kvwire.QueryPrefix: {prefix}, kvwire.QueryCursor: {cursor}}
	err := c.Database(0).getJSON(ctx, kvwire.PathLockList+"?"+query.Encode(), &page)
	return page, err
}

var errLateAnswer error = api.Errorf(api.CodeConditionFailed, "the answer came after the time to live")

func (c *Client) tryLock(ctx context.Context, name string, ttl time.Duration) (*Lock, error) {
	began := time.Now()
	held, err := c.lock(ctx, c.writes, http.MethodPost, name, url.Values{kvwire.QueryTTL: {ttl.String()}}, &operation{id: c.ids.next()})
	if err != nil {
		return nil, err
	}
	expires := earliestExpiry(began, ttl)
	if !time.Now().Before(expires) {
		return nil, errLateAnswer
	}
	return c.hold(ctx, name, held.Token, ttl, expires), nil
}

// earliestExpiry returns how long the client may count on a lock that it has asked for at a time.
// The cluster can end the lock before the time to live has passed here. Its clock may run faster,
// and a new primary may be ahead of the old one by the delay of a link.
func earliestExpiry(asked time.Time, ttl time.Duration) time.Time {
	drift := ttl / 1000
	skew := min(ttl/10, time.Second)
	return asked.Add(ttl - drift - skew)
}

// hold returns a lock that the client has got, and begins to renew it.
func (c *Client) hold(ctx context.Context, name string, token uint64, ttl time.Duration, expires time.Time) *Lock {
	l := &Lock{Name: name, Token: token, client: c, done: make(chan struct{}), expires: new(atomic.Pointer[time.Time])}
	l.expires.Store(&expires)
	l.cluster = cmp.Or(clusterview.Pinned(ctx), c.view.Current())
	l.ctx, l.cancel = context.WithCancel(clusterview.Unpin(context.WithoutCancel(ctx)))
	go l.renew(ttl)
	return l
}

// process returns the value of [kvwire.HeaderProcess]. It shortens a long host name, so that a node keeps the PID.
var process = sync.OnceValue(func() string {
	host, _ := os.Hostname() // without it, the address still identifies the machine
	pid := ":" + strconv.Itoa(os.Getpid())
	return clusterview.ValidName(host[:min(len(host), kvwire.MaxClientNameBytes-len(pid))] + pid)
})

// lock sends a request about a lock.
func (c *Client) lock(ctx context.Context, r retrier, method, name string, query url.Values, op *operation) (held api.Lock, err error) {
	op.write, op.probe, op.maxAnswer = true, true, maxErrorBytes
	op.class = lockRequest
	if method == http.MethodPut {
		op.class = lockRenewal
	}
	if method != http.MethodDelete {
		op.want, op.decode = wantBody, func(body []byte) error { return json.Unmarshal(body, &held) }
	}
	_, err = c.do(ctx, r, method, kvwire.PathLocks+url.PathEscape(name)+"?"+query.Encode(), nil, op)
	return held, err
}

func (c *Client) renewLock(ctx context.Context, name string, token uint64, ttl time.Duration) error {
	query := url.Values{kvwire.QueryTTL: {ttl.String()}, kvwire.QueryToken: {strconv.FormatUint(token, 10)}}
	_, err := c.lock(ctx, c.writes, http.MethodPut, name, query, &operation{id: c.ids.next()})
	return err
}

// renew renews the lock until it is released or lost.
func (l *Lock) renew(ttl time.Duration) {
	defer close(l.done)
	defer l.cancel()
	stopWatching := context.AfterFunc(l.client.config.Lifetime, l.cancel)
	defer stopWatching()
	stopFollowing := context.AfterFunc(l.cluster.Followed(), l.cancel)
	defer stopFollowing()
	pinned := clusterview.Pin(l.ctx)
	l.cluster.Bind(pinned)
	for l.ctx.Err() == nil {
		// A renewal is due when two thirds of the time remain, however long the last one took.
		expires := l.Expires()
		remaining := time.Until(expires)
		if sleep.For(l.ctx, min(max(remaining-2*ttl/3, ttl/20), remaining)) != nil {
			return
		}
		began := time.Now()
		if !began.Before(expires) {
			return
		}
		ctx, cancel := context.WithDeadline(pinned, expires)
		err := l.client.renewLock(ctx, l.Name, l.Token, ttl)
		cancel()
		if errors.Is(err, api.ErrConditionFailed) {
			return
		}
		if err == nil {
			l.expires.Store(new(earliestExpiry(began, ttl)))
		}
	}
}

func (l *Lock) token() string { return strconv.FormatUint(l.Token, 10) }

// Context returns a context that ends when the lock is released or lost.
func (l *Lock) Context() context.Context { return l.ctx }

// Expires returns the earliest time at which the lock can expire. Each renewal moves it.
// Work that needs time to stop should begin to stop before then. It allows for clocks that
// differ by a tenth of the time to live, and by at most a second.
func (l *Lock) Expires() time.Time { return *l.expires.Load() }

// noToken is a fencing token that no holder has.
const noToken = "0"

// Check returns a command that fails if the lock is no longer held. Put it first in a
// [Client.Batch]: the batch then takes effect only as long as this client holds the lock.
// The batch may have any keys. In a transaction, use [Tx.Check].
func (l *Lock) Check() api.Command {
	token := l.token()
	if l.cluster != nil && l.cluster.Followed().Err() != nil {
		token = noToken // the new cluster may have given the same token to another holder
	}
	return api.Command{Op: api.OpCheck, Key: []byte(kvwire.LockKey(l.Name)), Value: []byte(token)}
}

// Unlock releases the lock. The error matches [api.ErrConditionFailed] if the lock was lost
// before.
func (l *Lock) Unlock(ctx context.Context) error {
	l.cancel()
	<-l.done
	c := l.client
	op := &operation{id: c.ids.next(), onlyIn: l.cluster}
	_, err := c.lock(ctx, c.writes, http.MethodDelete, l.Name, url.Values{kvwire.QueryToken: {l.token()}}, op)
	if clusterview.IsFinal(err) {
		err = api.Errorf(api.CodeConditionFailed, "the lock is lost: %v", err).With("reason", api.ReasonOtherCluster)
	}
	if err != nil {
		return fmt.Errorf("unlock %s: %w", quote(l.Name), err)
	}
	return nil
}
