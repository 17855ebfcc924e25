package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	// noticeDelay is how long kvctl waits before it says what it waits for.
	noticeDelay = time.Second
	// noticeEvery is the minimum time between two notices of one kind.
	noticeEvery = 30 * time.Second
)

// shouldRetry decides on the failed requests of all commands. It says why kvctl waits, and
// ends the retries after --timeout, however long the command itself may take.
func (k *kvctl) shouldRetry(r client.Retry) bool {
	if r.Stalled >= k.timeout || wrongToken(r) {
		return false
	}
	if r.Stalled >= noticeDelay {
		k.notices.printf("still waiting, for up to %v, for the cluster at %s: %v", k.timeout, strings.Join(k.endpoints, ", "), r.Cause)
	}
	return true
}

// wrongToken reports whether the only nodes that have answered belong to another cluster than
// the token. Waiting does not change that.
func wrongToken(r client.Retry) bool { return r.Stalled >= noticeDelay && identity.IsMismatch(r.Cause) }

// notices tells the user what kvctl waits for. It is safe for concurrent use.
type notices struct {
	mu      sync.Mutex
	out     io.Writer
	printed map[string]time.Time // by format
}

func newNotices(out io.Writer) *notices { return &notices{out: out, printed: map[string]time.Time{}} }

// printf prints a notice, unless one with the same format was printed recently.
func (n *notices) printf(format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.printed[format]) >= noticeEvery {
		n.printed[format] = time.Now()
		fmt.Fprintln(n.out, "kvctl:", fmt.Sprintf(format, args...))
	}
}

// quiet reports whether no notice was printed recently.
func (n *notices) quiet() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, at := range n.printed {
		if time.Since(at) < noticeEvery {
			return false
		}
	}
	return true
}

// during repeats a notice until stop is called. Other notices come first, because they know a cause.
func (n *notices) during(ctx context.Context, format string, args ...any) (stop func()) {
	return every(ctx, 2*noticeDelay, func(context.Context) {
		if n.quiet() {
			n.printf(format, args...)
		}
	})
}

// every calls do in the background after each pause. stop ends that, and waits for do.
func every(ctx context.Context, pause time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			if sleep.For(ctx, pause) != nil {
				return
			}
			do(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// monitor passes the status of the cluster to see periodically, until stop is called. It is for
// requests that stay open: these do not fail when a node hangs or a partition stops.
func (k *kvctl) monitor(ctx context.Context, c *client.Client, see func(*client.Status, error)) (stop func()) {
	return every(ctx, min(k.timeout, defaultTimeout)/2, func(ctx context.Context) {
		if status, err := c.Status(ctx); ctx.Err() == nil {
			see(status, err)
		}
	})
}

// outage returns why a partition is unavailable, or nil.
func outage(s *client.Status, p client.Partition) error {
	if p.Blocked == "" && s.Health(p) != client.Unavailable {
		return nil
	}
	return api.Errorf(api.CodeUnavailable, "%s is unavailable: %s", p.ID, cmp.Or(p.Blocked, "too few of its nodes are up"))
}
