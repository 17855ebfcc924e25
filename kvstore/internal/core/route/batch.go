package route

import (
	"context"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has [Router.Do] in the terms of package api, for callers that may block.

// Execute executes a batch atomically.
func (rt *Router) Execute(ctx context.Context, client Client, b api.Batch) ([]api.Result, error) {
	caller := client.caller(ctx)
	defer caller.Task.Close()
	replies, err := rt.Do(caller, message.FromBatch(b))
	defer caller.recycle() // not after a panic in Do, which may leave the call in use
	if err != nil {
		return nil, err
	}
	return message.Results(replies), nil
}

// Get returns the value of a key, or [api.ErrNotFound]. The read is linearizable.
func (rt *Router) Get(ctx context.Context, client Client, key []byte) (api.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, engine.RouteTimeout)
	defer cancel()
	results, err := rt.Execute(ctx, client, api.Batch{Commands: []api.Command{{Op: api.OpGet, Key: key}}})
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
func (rt *Router) MGet(ctx context.Context, client Client, keys [][]byte) ([]api.Result, error) {
	if len(keys) == 0 || len(keys) > api.MaxBatchCommands {
		return nil, api.Errorf(api.CodeBadRequest, "keys: there are %d, use 1 to %d", len(keys), api.MaxBatchCommands)
	}
	parts, err := rt.divide(keys)
	if err != nil {
		return nil, err
	}
	caller := client.caller(ctx)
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
	if err := rt.doParts(caller, parts, request, collect); err != nil {
		return nil, err
	}
	return results, nil
}
