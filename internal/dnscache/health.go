package dnscache

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"
)

// lastingProblem is how long lookups must have failed or been slow before that is reported. Losing
// a few queries takes less.
const lastingProblem = 4 * time.Second

// IsFailing reports whether DNS has left the latest query for the name in host:port without an answer.
func (c *Cache) IsFailing(address string) bool {
	host, _, _ := splitName(address)
	e := c.peek(host)
	return e.isOverdue() || e.last != nil && e.last.err != nil
}

// Unresolved returns the error of a dial if DNS has never given an address for the name in host:port,
// although it was asked. It explains a request that has timed out while its dial was pending.
func (c *Cache) Unresolved(address string) error {
	host, _, _ := splitName(address)
	e := c.peek(host)
	if e.addrs != nil || e.pending == nil && e.last == nil {
		return nil
	}
	err := errAbandoned(host)
	if e.last != nil {
		err = e.last.err
	}
	return &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

// Problem returns an error if the lookups of the name in host:port have been failing or slow for a
// few seconds.
func (c *Cache) Problem(address string) error {
	host, _, _ := splitName(address)
	e := c.peek(host)
	return e.problem()
}

// Resolve waits for a new answer for the name in host:port, and returns an error if there is none.
// It is for callers that cannot verify their peer, and so must not dial a remembered address.
func (c *Cache) Resolve(ctx context.Context, address string) error {
	host, _, isName := splitName(address)
	if c == nil || !isName {
		return nil
	}
	return c.begin(host).wait(ctx)
}

// Confirm returns an error unless DNS says that the name in host:port leads to remote, which is the
// ip:port of a connection, or "" if it is unknown. It waits for the lookup that the dial has started.
func (c *Cache) Confirm(ctx context.Context, address, remote string) error {
	host, _, _ := splitName(address)
	e := c.peek(host)
	l := e.pending
	if l == nil {
		l = e.last
	}
	if l == nil {
		return nil
	}
	if err := l.wait(ctx); err != nil {
		return err
	}
	if remote != "" && !slices.Contains(l.addrs, ipOf(remote)) {
		return fmt.Errorf("DNS no longer resolves %s to %s", host, ipOf(remote))
	}
	return nil
}

// HasMoved reports whether the last answer for the name in host:port lacks remote, which is the
// ip:port of a connection. It does not block, and renews that answer at most once a second.
func (c *Cache) HasMoved(address, remote string) bool {
	c.renew(address, slowAnswer)
	host, _, _ := splitName(address)
	addrs := c.peek(host).addrs
	return addrs != nil && !slices.Contains(addrs, ipOf(remote))
}

func (e *entry) isOverdue() bool {
	return e.pending != nil && time.Since(e.pending.began) >= slowAnswer
}

// recordHealth updates the series of bad lookups after one has ended. It returns the problem once
// for each series.
func (e *entry) recordHealth() error {
	if e.last.err == nil && e.last.duration() < slowAnswer {
		e.badSince = time.Time{}
		e.warned = false
		return nil
	}
	if e.badSince.IsZero() {
		e.badSince = e.last.began
	}
	if e.warned {
		return nil
	}
	problem := e.problem()
	e.warned = problem != nil
	return problem
}

func (e *entry) problem() error {
	switch lasts := !e.badSince.IsZero() && e.last.ended.Sub(e.badSince) >= lastingProblem; {
	case lasts && e.last.err != nil:
		return e.last.err
	case lasts:
		return fmt.Errorf("lookup %s: the answer took %v", e.last.host, e.last.duration().Round(time.Second))
	case e.pending != nil && time.Since(e.pending.began) >= lastingProblem:
		return fmt.Errorf("lookup %s: no answer", e.pending.host)
	default:
		return nil
	}
}
