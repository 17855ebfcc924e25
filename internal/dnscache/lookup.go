package dnscache

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	// promptAnswer is how long a dial waits for DNS before it tries the remembered addresses.
	promptAnswer = 100 * time.Millisecond
	// slowAnswer is the time after which a query counts as lost, and is repeated.
	slowAnswer = time.Second
	// lookupTimeout is enough for a resolver's default of two rounds over three name servers.
	lookupTimeout = 30 * time.Second
	// prefetchInterval is the age at which [Cache.Prefetch] renews an answer.
	prefetchInterval = time.Minute
)

// lookup is one attempt to resolve a name. All dials that begin before it ends share it.
type lookup struct {
	host   string
	began  time.Time
	cancel context.CancelFunc
	// known is the previous answer, or nil. expected is how long the previous lookup took.
	known    []string
	expected time.Duration

	// done is closed when the following fields are set.
	done  chan struct{}
	ended time.Time
	answer
}

// answer is the result of a query.
type answer struct {
	addrs []string
	err   error
}

// LookupHost is like [net.Resolver.LookupHost], but returns the last answer if DNS fails or is slow.
// The caller must not modify the result.
func (c *Cache) LookupHost(ctx context.Context, host string) ([]string, error) {
	return c.begin(host).addresses(ctx)
}

// Prefetch looks up the names in some host:port addresses in the background, unless that was done
// recently. Their first dial can then happen during an outage of DNS.
func (c *Cache) Prefetch(addresses ...string) {
	for _, address := range addresses {
		c.renew(address, prefetchInterval)
	}
}

// renew starts a lookup for host:port, unless one has ended within maxAge.
func (c *Cache) renew(address string, maxAge time.Duration) {
	host, _, isName := splitName(address)
	if c == nil || !isName {
		return
	}
	if last := c.peek(host).last; last == nil || time.Since(last.ended) >= maxAge {
		c.begin(host)
	}
}

// begin returns the pending lookup of a name, and starts one if there is none.
func (c *Cache) begin(host string) *lookup {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.use(host)
	if e.pending != nil {
		return e.pending
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	l := &lookup{host: host, began: time.Now(), cancel: cancel, known: e.addrs, done: make(chan struct{})}
	if e.last != nil {
		l.expected = e.last.duration()
	}
	e.pending = l
	go func() {
		defer cancel()
		result := c.query(ctx, host)
		if problem := c.finish(e, l, result); problem != nil {
			c.log.Warn("DNS lookups fail or are slow: check the name servers, unless the host is down", "name", host, "last_known", l.known, "error", problem)
		}
	}()
	return l
}

// query asks DNS. The first query gets all the time that the resolver needs. While it is pending, a
// short one follows every second. So neither a lost packet nor an outage that has ended delays the
// answer for long.
func (c *Cache) query(ctx context.Context, host string) answer {
	answers := make(chan answer, 1)
	deliver := func(a answer) {
		select {
		case answers <- a:
		default:
		}
	}
	go func() { deliver(c.ask(ctx, host)) }()
	retry := time.NewTicker(slowAnswer)
	defer retry.Stop()
	for {
		select {
		case a := <-answers:
			return a
		case <-ctx.Done():
			return answer{err: errAbandoned(host)}
		case <-retry.C:
		}
		go func() {
			ctx, cancel := context.WithTimeout(ctx, slowAnswer)
			defer cancel()
			if a := c.ask(ctx, host); a.err == nil {
				deliver(a)
			}
		}()
	}
}

// ask makes one query. The answer has an error or at least one address.
func (c *Cache) ask(ctx context.Context, host string) answer {
	addrs, err := c.network.LookupHost(ctx, host)
	switch {
	case err != nil && ctx.Err() != nil:
		err = errAbandoned(host)
	case err == nil && len(addrs) == 0:
		err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return answer{addrs: addrs, err: err}
}

// finish records the result of a lookup. It returns the problem of the name once, when it has become lasting.
func (c *Cache) finish(e *entry, l *lookup, result answer) (problem error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l.answer = result
	l.ended = time.Now()
	close(l.done)
	e.pending = nil
	e.last = l
	if l.err == nil {
		e.addrs = l.addrs
	}
	return e.recordHealth()
}

func (l *lookup) duration() time.Duration { return l.ended.Sub(l.began) }

// addresses returns the answer if it is prompt, and otherwise the previous one. Without a previous
// answer it waits until the lookup or the context ends.
func (l *lookup) addresses(ctx context.Context) ([]string, error) {
	if l.known == nil {
		err := l.wait(ctx)
		if err != nil {
			return nil, err
		}
		return l.addrs, nil
	}
	limit := promptAnswer
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2) // the rest is for connecting
	}
	if l.succeedsWithin(ctx, limit) {
		return l.addrs, nil
	}
	return l.known, nil
}

// wait returns the error of the lookup, or that of the context if it ends first.
func (l *lookup) wait(ctx context.Context) error {
	select {
	case <-l.done:
		return l.err
	case <-ctx.Done():
		return errNoAnswer(ctx, l.host)
	}
}

// succeedsWithin waits until the lookup is as old as limit, and reports whether it has succeeded. It
// does not wait if the previous lookup took longer than that, so that an outage delays no dial.
func (l *lookup) succeedsWithin(ctx context.Context, limit time.Duration) bool {
	if l.expected <= limit {
		ctx, cancel := context.WithDeadline(ctx, l.began.Add(limit))
		defer cancel()
		_ = l.wait(ctx)
	}
	return l.hasEnded() && l.err == nil
}

func (l *lookup) hasEnded() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// errNoAnswer returns the error for a wait that has ended with its context.
func errNoAnswer(ctx context.Context, host string) error {
	timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded)
	return &net.DNSError{Err: "no answer from DNS", Name: host, IsTimeout: timedOut, IsTemporary: true, UnwrapErr: ctx.Err()}
}

// errAbandoned returns the error for a lookup that the cache has given up. It matches no error of
// package context, because the contexts of the dials that receive it have not ended.
func errAbandoned(host string) error {
	return &net.DNSError{Err: "no answer from DNS", Name: host, IsTimeout: true, IsTemporary: true}
}
