package route

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A [Runner] has helpers that call [Router.Do] and [Router.Place]. They never
// touch the data themselves: each request that they make is routed and executed like any other.
//
//   - [Runner.Execute], [Runner.Get] and [Runner.ExecuteThen] take the types of package api, for callers
//     that have a goroutine of their own, such as handlers of HTTP.
//   - [Runner.MGet], [Runner.Spread] and [Runner.DeleteKeys] divide many keys into parts, and make one
//     request for each part. The parts together are not atomic.

// Runner executes batches, and commands in parts. All its methods may be called concurrently. Their
// errors are those of package api.
type Runner struct {
	router *Router
}

// NewRunner returns a runner that sends its requests through a router.
func NewRunner(router *Router) *Runner {
	return &Runner{router: router}
}

// Execute executes a batch atomically, and returns one result for each of its commands.
func (r *Runner) Execute(ctx context.Context, client Client, b api.Batch) ([]api.Result, error) {
	return r.execute(ctx, client, message.FromBatch(b), 0)
}

// execute is [Runner.Execute] with a [route.Caller.Timeout].
func (r *Runner) execute(ctx context.Context, client Client, request message.Request, timeout time.Duration) ([]api.Result, error) {
	caller := client.NewCaller(ctx)
	defer caller.Task.Close()
	caller.Timeout = timeout
	caller.Patient = true
	slot := r.router.AdmitWrites(ctx, caller.Task, request)
	defer slot.Leave()
	client.Reservation.HoldSlot(slot)
	replies, err := r.router.Do(caller, request)
	defer caller.Recycle() // not after a panic in Do, which may leave the call in use
	if err != nil {
		return nil, err
	}
	return message.Results(replies), nil
}

// Get returns the value of a key, or [api.ErrNotFound]. The read is linearizable.
func (r *Runner) Get(ctx context.Context, client Client, key []byte) (api.Result, error) {
	get := api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: key}}}
	results, err := r.execute(ctx, client, message.FromBatch(get), engine.RouteTimeout)
	if err != nil {
		return api.Result{}, err
	}
	if !results[0].Found {
		return api.Result{}, api.ErrNotFound
	}
	return results[0], nil
}
