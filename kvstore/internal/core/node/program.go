package node

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// Program is the code of an application that runs inside a node. Package objects is one.
type Program struct {
	// Run runs a method, on a goroutine of its own. When the context ends, the node drops the result.
	Run func(ctx context.Context, in command.Invocation) (command.MethodResult, error)
	// Written receives each key that a committed entry sets. It must not block, nor keep the key.
	Written func(partition int, key []byte)
}

// HostOf returns the host of a *kvstore.Node. That package sets it, and so need not export a method.
var HostOf func(kvstoreNode any) *Host

// Host is what a node offers to its [Program]. Requests fail once the router is closed.
type Host struct {
	*Node
	router *Router

	running context.Context
	stop    context.CancelFunc
	// inUse is held for reading by each request.
	inUse sync.RWMutex
}

// Host returns the host for a program.
func (rt *Router) Host() *Host { return &rt.host }

func (h *Host) open(rt *Router) {
	h.Node, h.router = rt.node, rt
	h.running, h.stop = context.WithCancel(context.Background())
}

// close ends the requests of the program, and waits for them.
func (h *Host) close() {
	h.stop()
	h.inUse.Lock()
	defer h.inUse.Unlock()
}

// Stopped reports whether the router is closed.
func (h *Host) Stopped() bool { return h.running.Err() != nil }

// use calls f with a context that also ends when the node stops.
func (h *Host) use(ctx context.Context, f func(context.Context) error) error {
	h.inUse.RLock()
	defer h.inUse.RUnlock()
	if h.Stopped() {
		return api.Errorf(api.CodeUnavailable, "this node has stopped")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.running, cancel)()
	return f(ctx)
}

// Install sets the program. It is called before the node serves.
func (h *Host) Install(p Program) { h.program.Store(&p) }

// Registerer returns the registry of the node's metrics, which adds their prefix.
func (h *Host) Registerer() prometheus.Registerer { return h.registerer }

// Do is [Router.Do] for one command whose reply is a value.
func (h *Host) Do(ctx context.Context, timeout time.Duration, args ...[]byte) (value []byte, err error) {
	err = h.use(ctx, func(ctx context.Context) error {
		by := &Caller{Context: ctx, Task: task.New(), Timeout: timeout}
		defer by.Task.Close()
		replies, err := h.router.Do(by, message.Request{Commands: []message.Args{args}})
		if err == nil {
			value = replies[0].Bytes
		}
		return err
	})
	return value, err
}

// Each is [scan.Each] for a partition that this node leads.
func (h *Host) Each(ctx context.Context, partition int, prefix string, f func(api.ScanItem) bool) error {
	return h.use(ctx, func(ctx context.Context) error {
		r := h.replica(uint32(partition))
		if r == nil {
			return engine.ErrNotServing
		}
		return scan.Each(ctx, r, []byte(prefix), f)
	})
}

// methods returns the methods of the program for one request, or nil if there is no program. The
// task of the request sleeps while a method runs, so the method holds only the latch of its key.
func (n *Node) methods(by *Caller, deadline time.Time) command.Methods {
	p := n.program.Load()
	if p == nil {
		return nil
	}
	return func(in command.Invocation) (command.MethodResult, error) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		var effects command.MethodResult
		var err error = api.Errorf(api.CodeBadRequest, "the method has ended its goroutine instead of returning")
		done, t := make(chan struct{}), by.Task
		go func() { // nothing waits for a method that hangs, because it has only its copy of the value
			defer t.Wake()
			defer close(done)
			effects, err = p.Run(ctx, in)
		}()
		for by.sleep(deadline) {
			select {
			case <-done:
				return effects, err
			default:
			}
		}
		if time.Now().Before(deadline) {
			return command.MethodResult{}, api.Errorf(api.CodeUnavailable, "the call on %q was cancelled, so it has no effect", in.Key)
		}
		return command.MethodResult{}, api.Errorf(api.CodeTimeout, "the method on %q did not return in time, so it has no effect", in.Key)
	}
}

// reportWrites tells the program which keys an entry sets.
func (n *Node) reportWrites(partition uint32, effects []effect.Effect) {
	p := n.program.Load()
	if p == nil {
		return
	}
	for i := range effects {
		if key, ok := command.ClientKey(effects[i].Key); ok && effects[i].Kind == effect.Set {
			p.Written(int(partition), key)
		}
	}
}
