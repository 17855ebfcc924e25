package streamapi

import (
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/stream"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

const (
	// answerMargin is the maximum time by which the node answers before the client's timeout. So
	// the client learns what has happened.
	answerMargin = 200 * time.Millisecond
	// maxUnderWay limits the memory of the requests on all streams. Each counts with taskBytes more
	// than its size.
	maxUnderWay = 256 << 20
	taskBytes   = 16 << 10
)

var (
	errCrowded   = api.Errorf(api.CodeUnavailable, "too many requests wait for this partition, and this one was not executed: retry")
	errCongested = api.Errorf(api.CodeUnavailable, "too many large answers wait for this connection: retry")

	callers = sync.Pool{New: func() any { return new(route.Caller) }}
)

func (c *client) Execute(t *task.Task, r *stream.Incoming) {
	c.counted.SetBusy()
	by, _ := callers.Get().(*route.Caller)
	defer callers.Put(by)
	*by = route.Caller{Context: c.server.running, Task: t, Timeout: r.Timeout - min(r.Timeout/8, answerMargin), Rights: c.session, Forwarded: c.ofNode}
	if r.NoForward {
		by.Elsewhere = route.Refuse
	}
	var answered *bool
	if !c.ofNode && len(r.Commands) > 1 {
		answered = answerEarly(by, r)
	}
	replies, err := c.execute(by, r)
	if answered != nil && *answered {
		return
	}
	if err == nil && !txn.IsStep(r.Request) && r.Congested(message.Size(replies...)) && !slices.ContainsFunc(r.Commands, func(a message.Args) bool { return command.Lookup(a[0]).Writes() }) {
		err = errCongested
	}
	r.Answer(t, replies, err)
}

// answerEarly lets a transaction answer at its commit. The client's next request then shares the
// writes to the disks with the end of this one.
func answerEarly(by *route.Caller, r *stream.Incoming) (answered *bool) {
	answered = new(bool)
	by.Early = func(replies []message.Reply, err error) {
		*answered = true
		r.Answer(by.Task, replies, err)
	}
	return answered
}

func (c *client) execute(by *route.Caller, r *stream.Incoming) (_ []message.Reply, err error) {
	s := c.server
	defer func() {
		if value := recover(); value != nil {
			err = s.core.Router.Recovered(value)
		}
	}()
	part, size := -1, taskBytes+r.Size
	if len(r.Commands) > 0 && len(r.Commands[0]) > 1 {
		part, _ = s.core.Router.Partition(r.Commands[0][1]) // the router reports the error
	}
	if !s.budget.take(part, size) {
		return nil, errCrowded
	}
	defer s.budget.give(part, size)
	if r.ID = c.session.Scope(r.ID); !r.Pipelined {
		return s.core.Router.Do(by, r.Request)
	}
	placed := s.core.Router.Place(by, r.Request)
	if !placed.Done() {
		r.Placed(by.Task, placed.Size())
	}
	return placed.Wait()
}

// budget divides maxUnderWay among the partitions. One may take as much as is left for the others,
// so partitions that are stalled never use all.
type budget struct {
	mu    sync.Mutex
	used  map[int]int
	total int
}

func (b *budget) take(part, size int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used[part]+size > maxUnderWay-b.total {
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
