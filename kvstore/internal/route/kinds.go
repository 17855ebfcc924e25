package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file is where the router decides which kind of request it has. A plain SET or GET meets none of
// the conditions. ARCHITECTURE.md has a table of the kinds.

// prepare validates a request, finds its partition, and chooses its [work]. It leaves any error in r.err.
func (r *request) prepare(m message.Request) {
	if m.Large {
		r.err = r.parseLarge(m)
	} else {
		r.err = r.parse(m)
	}
	if r.parsed.HasScripts {
		r.attachScripts()
	}
	r.setWork(r.classify())
	r.retryUntil(r.deadline)
}

// classify returns the kind of work that the request is. The first case that fits decides.
func (r *request) classify() work {
	switch {
	case r.parsed.Large:
		return largeRequest{coordinatedRequest{r}}
	case r.needsCoordinator():
		return coordinatedRequest{r}
	case len(r.caller.order.writes) > 0:
		return orderedRequest{r}
	default:
		return r
	}
}

// needsCoordinator reports whether the primary cannot execute the request as one entry in its own log, and
// so coordinates it with steps ([txn.Step]).
func (r *request) needsCoordinator() bool {
	return r.spansPartitions || r.parsed.Reserves || r.parsed.Extends || r.parsed.Large
}

// setWork makes the request run as a kind of work, inside the wrappers that its features need.
func (r *request) setWork(kind work) {
	r.work = kind
	if r.parsed.Calls {
		r.work = &withMethods{work: r.work, request: r}
	}
	if r.plan.Writes && r.caller.NeedsPermit {
		r.work = &withPermit{work: r.work, call: &r.call, requests: []*command.Request{&r.parsed}}
	}
}

// onlyReads reports whether the request probably changes nothing, not even in the memory of a primary, and
// needs no locks for further keys. That is true for a GET, which any in-sync replica can then try to serve.
func (r *request) onlyReads() bool {
	p := &r.parsed
	if p.Writes && !p.ProbablyReads {
		return false
	}
	return !p.Reserves && !p.Calls && !p.Extends && p.Owner() == ""
}

// recoverFrom implements [work] for all kinds of requests. After a failover, the last case applies.
func (r *request) recoverFrom(err error) bool {
	switch {
	case r.shouldGrow(err):
		r.grow()
		return true
	case txn.IsBehindLarge(err):
		return outlastLarge(&r.call)
	default:
		return r.retryIfNotExecuted(err)
	}
}

// isStep reports whether a message carries a step of a transaction. Only another node may send one.
func isStep(caller *Caller, m message.Request) bool { return caller.Forwarded && txn.IsStep(m) }
