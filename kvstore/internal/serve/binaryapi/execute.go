package binaryapi

import (
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

const (
	// taskBytes is the memory of a request beside its data.
	taskBytes = 16 << 10
	// noPartition has the budget for requests without a key.
	noPartition = -1
	// largePartition has the budget for large requests and their steps, so that they leave room for the
	// other requests of their partitions.
	largePartition = -2
)

var (
	errCrowded   = api.Errorf(api.CodeUnavailable, "too many requests wait for this partition, and this one was not executed: retry")
	errCongested = api.Errorf(api.CodeUnavailable, "too many large answers wait for this connection: retry")
	errReplaced  = api.Errorf(api.CodeUnavailable, "this connection has made room for another one, and the request was not executed: retry")

	callers = sync.Pool{New: func() any { return new(route.Caller) }}
)

// Execute executes one request of the connection, and answers it.
func (c *client) Execute(t *task.Task, r *binaryconn.Incoming) {
	if open := c.counted.SetBusy(); !open {
		r.Answer(t, nil, errReplaced)
		return
	}
	caller, _ := callers.Get().(*route.Caller)
	defer recycle(caller)
	r.Memory = c.server.core.Router.Quota().NewClaim()
	*caller = route.Caller{
		Context:     c.server.running,
		Task:        t,
		Timeout:     rest.WithoutMargin(r.Timeout),
		Rights:      c.session,
		BeforeLarge: c.beforeLarge,
		Memory:      &r.Memory,
		Forwarded:   c.ofNode,
		Relayed:     c.ofNode,
	}
	if r.NoForward {
		caller.Elsewhere = route.Refuse
	}
	replies, err := c.run(caller, r)
	if err == nil && mustDrop(r, replies) {
		err = errCongested
	}
	if r.Large || txn.IsStep(r.Request) && message.Size(replies...) > limits.Small.Written {
		t.Leave() // to encode a million items, or megabytes of values
		defer t.Return()
	}
	r.Answer(t, replies, err)
}

// recycle returns a caller to the pool. It clears the caller, whose last replies would stay in memory.
func recycle(caller *route.Caller) {
	*caller = route.Caller{}
	callers.Put(caller)
}

// mustDrop reports whether the connection has no room for the replies, and the client can safely
// repeat the request. That is so only for reads outside a transaction.
func mustDrop(r *binaryconn.Incoming, replies []message.Reply) bool {
	if txn.IsStep(r.Request) || !r.Congested(message.Size(replies...)) {
		return false
	}
	return !slices.ContainsFunc(r.Commands, writes)
}

func writes(args message.Args) bool { return command.Lookup(args[0]).Writes() }

// run passes the request to the router, if the budget of its partition has room.
func (c *client) run(caller *route.Caller, r *binaryconn.Incoming) (_ []message.Reply, err error) {
	s := c.server
	defer func() {
		if value := recover(); value != nil {
			err = s.core.Router.Recovered(value)
		}
	}()
	size := s.budget.costOf(r.Size)
	part := noPartition
	switch {
	case r.Size > limits.Small.Arguments:
		part = largePartition
	case len(r.Commands) > 0 && len(r.Commands[0]) > 1:
		part, _ = s.core.Router.Partition(r.Commands[0][1]) // the router reports the error
	}
	if !s.budget.take(part, size) {
		return nil, errCrowded
	}
	defer s.budget.give(part, size)
	r.ID = c.session.Scope(r.ID)
	if !c.ofNode { // the primary trusts these fields, so only a node may set them
		r.Prefixes = nil
		r.Listings = nil
	}
	if !r.Pipelined {
		return s.core.Router.Do(caller, r.Request)
	}
	placed := route.PlaceOne(s.core.Router, caller, r.Request)
	if !placed.Done() {
		r.Placed(caller.Task, placed.Size())
	}
	return placed.Wait()
}

// budget divides the memory for the requests of all connections among the partitions. One may take as
// much as is left for the others, so partitions that are stalled never use all.
//
// Invariant: total is the sum of used, and at most the limit plus one large request.
type budget struct {
	limit int

	mu    sync.Mutex
	used  map[int]int
	total int
}

// costOf returns what a request of some size counts. A write is copied several times on its way to the
// disk. A node with little memory has no reserve for those copies, so there the data count up to four times.
func (b *budget) costOf(size int) int {
	if size > limits.Small.Arguments {
		return taskBytes + size // the router admits only a few at a time
	}
	return taskBytes + size*(memory.MaxBuffers/b.limit)
}

func (b *budget) take(part, size int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	isOnlyLarge := part == largePartition && b.used[part] == 0
	if b.used[part]+size > b.limit-b.total && !isOnlyLarge {
		return false
	}
	if b.used == nil {
		b.used = map[int]int{}
	}
	b.used[part] += size
	b.total += size
	return true
}

func (b *budget) give(part, size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used[part] -= size
	b.total -= size
}
