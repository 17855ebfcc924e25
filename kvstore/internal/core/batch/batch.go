// Package batch has helpers that call [route.Router.Do] and [route.Router.Place]. They never touch the
// data themselves: each request that they make is routed and executed like any other.
//
//   - [Runner.Execute], [Runner.Get] and [Runner.ExecuteThen] take the types of package api, for callers
//     that have a goroutine of their own, such as handlers of HTTP.
//   - [Runner.MGet], [Runner.Spread] and [Runner.DeleteKeys] divide many keys into parts, and make one
//     request for each part. The parts together are not atomic.
package batch

import (
	"context"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Runner executes batches, and commands in parts. All its methods may be called concurrently. Their
// errors are those of package api.
type Runner struct {
	router  *route.Router
	cluster route.Cluster
}

// New returns a runner that sends its requests through a router.
func New(router *route.Router, cluster route.Cluster) *Runner {
	return &Runner{router: router, cluster: cluster}
}

// Execute executes a batch atomically, and returns one result for each of its commands.
func (r *Runner) Execute(ctx context.Context, client route.Client, b api.Batch) ([]api.Result, error) {
	caller := client.NewBatchCaller(ctx)
	defer caller.Task.Close()
	replies, err := r.router.Do(caller, message.FromBatch(b))
	defer caller.Recycle() // not after a panic in Do, which may leave the call in use
	if err != nil {
		return nil, err
	}
	return message.Results(replies), nil
}

// Get returns the value of a key, or [api.ErrNotFound]. The read is linearizable.
func (r *Runner) Get(ctx context.Context, client route.Client, key []byte) (api.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	results, err := r.Execute(ctx, client, api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: key}}})
	if err != nil {
		return api.Result{}, err
	}
	if !results[0].Found {
		return api.Result{}, api.ErrNotFound
	}
	return results[0], nil
}

// MGet returns the states of 1 to [api.MaxBatchCommands] keys, in the order of
// the keys. They may be in different partitions. Each read is linearizable, and
// the keys of one partition are read at the same instant.
func (r *Runner) MGet(ctx context.Context, client route.Client, keys [][]byte) ([]api.Result, error) {
	if len(keys) == 0 || len(keys) > api.MaxBatchCommands {
		return nil, api.Errorf(api.CodeBadRequest, "keys: there are %d, use 1 to %d", len(keys), api.MaxBatchCommands)
	}
	parts, err := r.divide(keys)
	if err != nil {
		return nil, err
	}
	caller := client.NewBatchCaller(ctx)
	defer caller.Task.Close()

	request := func(p *part) message.Request {
		var b api.Batch
		for _, key := range p.keys {
			b.Commands = append(b.Commands, api.Command{Op: api.OpGet, Key: key})
		}
		return message.FromBatch(b)
	}
	results := make([]api.Result, len(keys))
	size := 0
	collect := func(p *part, replies []message.Reply) error {
		for i, result := range message.Results(replies) {
			results[p.indexes[i]] = result
			size += len(result.Value)
		}
		if size > api.MaxAnswerBytes {
			return api.Errorf(api.CodeTooLarge, "keys: the values have more than %d bytes in total: request fewer keys", api.MaxAnswerBytes)
		}
		return nil
	}
	if err := r.doParts(caller, parts, request, collect); err != nil {
		return nil, err
	}
	return results, nil
}
