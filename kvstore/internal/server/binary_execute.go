package server

import (
	"net/http"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

var (
	errCrowded   = api.Errorf(api.CodeUnavailable, "too many requests wait for this partition, and this one was not executed: retry")
	errCongested = api.Errorf(api.CodeUnavailable, "too many large answers wait for this connection: retry")
	errReplaced  = api.Errorf(api.CodeUnavailable, "this connection has made room for another one, and the request was not executed: retry")

	executions = sync.Pool{New: func() any { return new(execution) }}
)

// client is the other end of one binary connection. It implements [binaryconn.Handler].
type client struct {
	server  *Binary
	request *http.Request
	// fromPeer is set if another node forwards requests on the connection.
	fromPeer    bool
	beforeLarge func() error
	session     *access.Session
	served      *binaryconn.Served
	counted     *connlimit.Conn
	// observed and sender describe the connection of a client. observed is nil with fromPeer.
	observed *clients.Conn
	sender   clients.Identity
}

// execution is the memory for one request.
type execution struct {
	caller route.Caller
	// scratch has the replies of a read until they are encoded.
	scratch message.Scratch
	observation
}

// Execute executes one request of the connection, and sends the response.
func (c *client) Execute(t *task.Task, r *binaryconn.Incoming) {
	if open := c.counted.SetBusy(); !open {
		r.Respond(nil, errReplaced)
		return
	}
	e, _ := executions.Get().(*execution)
	defer recycle(e)
	t.Trace = e.begin(c, r)
	r.Memory = c.server.core.Router.Quota().NewClaim()
	e.caller = route.Caller{
		Context:     c.server.running,
		Task:        t,
		Timeout:     rest.WithoutMargin(r.Timeout),
		Permissions: c.session,
		BeforeLarge: c.beforeLarge,
		Memory:      &r.Memory,
		Forwarded:   c.fromPeer,
		Relayed:     c.fromPeer,
	}
	if r.NoForward {
		e.caller.Elsewhere = route.Reject
	}
	replies, err := c.run(e, r)
	e.explain(r)
	switch {
	case txn.IsStep(r.Request):
		respondToStep(t, r, replies, err)
	case r.Large:
		respondToLarge(t, r, replies, err)
	default:
		respond(r, replies, err)
	}
	e.end(r, err)
}

// run passes the request to the router, if the budget of its partition admits it.
func (c *client) run(e *execution, r *binaryconn.Incoming) (_ []message.Reply, err error) {
	s := c.server
	defer func() {
		if value := recover(); value != nil {
			err = s.core.Router.Recovered(value)
		}
	}()
	partitions := s.core.Router.Admission().Partitions
	part, size := costOf(r, s.core.Router)
	if !partitions.Take(part, size) {
		return nil, errCrowded
	}
	defer partitions.Give(part, size)
	r.ID = c.session.Scope(r.ID)
	if !c.fromPeer { // the primary trusts these fields, so only a node may set them
		r.Prefixes = nil
		r.Listings = nil
	}
	if r.Pipelined {
		return c.runPipelined(e, r)
	}
	slot := c.admitWrites(&e.caller, r)
	defer slot.Leave()
	e.caller.Scratch = &e.scratch
	return s.core.Router.Do(&e.caller, r.Request)
}

// respond sends the replies or the error.
func respond(r *binaryconn.Incoming, replies []message.Reply, err error) {
	if err == nil && mustDrop(r, replies) {
		err = errCongested
	}
	r.Respond(replies, err)
}

// mustDrop reports whether to apply backpressure by dropping the replies. That is so if the client has
// too many unread responses, and the request only reads, so that a retry is safe.
func mustDrop(r *binaryconn.Incoming, replies []message.Reply) bool {
	return r.Congested(message.Size(replies...)) && !slices.ContainsFunc(r.Commands, writes)
}

func writes(args message.Args) bool { return command.Lookup(args[0]).Writes() }

// recycle returns an execution to the pool. It clears the caller, whose last replies would stay in memory.
func recycle(e *execution) {
	e.scratch.Release()
	*e = execution{}
	executions.Put(e)
}
