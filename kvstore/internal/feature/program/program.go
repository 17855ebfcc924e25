// Package program lets the code of an application run inside a node. Package objects is such a program.
package program

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Program is the code of an application.
type Program interface {
	// Attach gives the program its host, before the node serves.
	Attach(host *Host) error
	// Detach is called when the node stops, before the running requests of the program end.
	Detach()
	// Run runs a method, on a goroutine of its own. When the context ends, the node drops the result.
	Run(ctx context.Context, in command.Invocation) (command.MethodResult, error)
	// Written receives each key that a committed entry sets. It must not block, nor keep the key.
	Written(partition int, key []byte)
}

// Host is what a node offers to its [Program]. Requests fail once the host is closed.
//
// Invariant: no request of the program runs after Close has returned, so the core can be closed then.
type Host struct {
	feature.Base

	*core.Core

	// program is nil until Install.
	program  Program
	running  context.Context
	stop     context.CancelFunc
	requests wait.Gate
}

// NewHost returns the host of a node. The caller must close it.
func NewHost(c *core.Core) *Host {
	running, stop := context.WithCancel(context.Background())
	return &Host{Core: c, running: running, stop: stop}
}

type hostKey struct{}

// NewContext returns a context for code of the application that runs on this node.
func (h *Host) NewContext(parent context.Context) context.Context {
	return context.WithValue(parent, hostKey{}, h)
}

// FromContext returns the program of the node that has made the context, or nil.
func FromContext(ctx context.Context) Program {
	h, ok := ctx.Value(hostKey{}).(*Host)
	if !ok {
		return nil
	}
	return h.program
}

// Install makes the node run a program. It is called once, before the node serves.
func (h *Host) Install(p Program) error {
	if err := p.Attach(h); err != nil {
		return err
	}
	h.program = p
	h.Router.HandleMethods(func(ctx context.Context, t *task.Task, deadline time.Time) command.Methods {
		return func(in command.Invocation) (command.MethodResult, error) { return invoke(ctx, t, deadline, p, in) }
	})
	h.Replicas.OnCommit(func(partition int, effects []effect.Effect) {
		for i := range effects {
			key, ok := command.ClientKey(effects[i].Key)
			if ok && effects[i].Kind == effect.Set {
				p.Written(partition, key)
			}
		}
	})
	return nil
}

// invoke runs a method for a request. The task of the request sleeps meanwhile, so the method holds
// only the latch of its key.
func invoke(ctx context.Context, t *task.Task, deadline time.Time, p Program, in command.Invocation) (command.MethodResult, error) {
	running, cancel := context.WithCancel(context.Background())
	defer cancel()
	var result command.MethodResult
	var err error = api.Errorf(api.CodeBadRequest, "the method has ended its goroutine instead of returning")
	reads := make(chan func(), 1)
	in.Read = onTask(running, t, reads, in.Read)
	done := make(chan struct{})
	go func() { // nothing waits for a method that hangs, because it has only its copy of the value
		defer t.Wake()
		defer close(done)
		result, err = p.Run(running, in)
	}()
	for t.Await(ctx, deadline) {
		select {
		case <-done:
			return result, err
		case read := <-reads:
			read()
		default:
		}
	}
	if time.Now().Before(deadline) {
		return command.MethodResult{}, api.Errorf(api.CodeUnavailable, "the call on %q was cancelled, so it has no effect", in.Key)
	}
	return command.MethodResult{}, api.Errorf(api.CodeTimeout, "the method on %q did not return in time, so it has no effect", in.Key)
}

// onTask returns a function through which a method lets the task of its request read a key. Only the
// task may use the state of the request, which can end while the method still runs.
func onTask(running context.Context, t *task.Task, reads chan<- func(), read func(string) ([]byte, error)) func(string) ([]byte, error) {
	return func(key string) ([]byte, error) {
		var value []byte
		var err error
		done := make(chan struct{})
		job := func() {
			value, err = read(key)
			close(done)
		}
		select {
		case reads <- job:
			t.Wake()
		case <-running.Done():
		}
		select {
		case <-done:
			return value, err
		case <-running.Done():
			return nil, api.Errorf(api.CodeUnavailable, "the call has ended, so it has no effect")
		}
	}
}

// Close ends the requests of the program, and waits for them.
func (h *Host) Close() {
	if h.program != nil {
		h.program.Detach()
	}
	h.stop()
	h.requests.Close()
}

// Stopped reports whether the host is closed.
func (h *Host) Stopped() bool { return h.running.Err() != nil }

// use calls f with a context that also ends when the node stops.
func (h *Host) use(ctx context.Context, f func(context.Context) error) error {
	if !h.requests.Enter() {
		return api.Errorf(api.CodeUnavailable, "this node has stopped")
	}
	defer h.requests.Leave()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	unlink := context.AfterFunc(h.running, cancel)
	defer unlink()
	return f(ctx)
}

// call is the memory for one [Host.Do], in one allocation.
type call struct {
	caller   route.Caller
	observed clients.Request
}

// Do is [route.Router.Do] for one command whose reply is a value.
func (h *Host) Do(ctx context.Context, timeout time.Duration, args ...[]byte) (value []byte, err error) {
	err = h.use(ctx, func(ctx context.Context) error {
		c := &call{caller: route.Caller{Context: ctx, Task: task.New(), Timeout: timeout}}
		defer c.caller.Task.Close()
		c.observed.Begin(h.Clients.Embedded(), clients.Identity{API: api.APIEmbedded})
		c.caller.Task.Trace = &c.observed.Trace
		request := message.Request{Commands: []message.Args{args}}
		replies, err := h.Router.Do(&c.caller, request)
		if err == nil {
			value = replies[0].Bytes
		}
		c.observed.Transferred(message.RequestBytes(request), len(value))
		c.observed.End("call", err)
		return err
	})
	return value, err
}

// Each is [scan.Each] for a partition that this node leads.
func (h *Host) Each(ctx context.Context, partition int, prefix string, f func(api.ScanItem) bool) error {
	return h.use(ctx, func(ctx context.Context) error {
		r := h.Replicas.Replica(partition)
		if r == nil {
			return engine.ErrNotServing
		}
		return scan.Each(ctx, r, []byte(prefix), f)
	})
}
