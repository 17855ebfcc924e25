package route

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// MGet returns the states of 1 to [api.MaxLargeBatchCommands] keys, in the order of
// the keys. They may be in different partitions. Each read is linearizable, and
// the keys of one partition are read at the same instant.
//
// Beyond the small limits of a batch, it reads all keys with one large request. So it waits for one
// turn, and not for one in each partition.
func (r *Runner) MGet(ctx context.Context, client Client, keys [][]byte) ([]api.Result, error) {
	if len(keys) == 0 {
		return nil, api.Errorf(api.CodeBadRequest, "there are 0 keys: use 1 to %d", api.MaxLargeBatchCommands)
	}
	if len(keys) > api.MaxLargeBatchCommands {
		return nil, api.Errorf(api.CodeTooLarge, "there are %d keys: use 1 to %d", len(keys), api.MaxLargeBatchCommands)
	}
	if len(keys) > limits.Small.Batch.Commands {
		return r.Execute(ctx, client, getAll(keys))
	}
	results, err := r.mgetInParts(ctx, client, keys)
	if !command.Outgrown(err) {
		return results, err
	}
	client.Memory.Release() // the parts are dropped

	request := message.FromBatch(getAll(keys))
	request.Large = true // another small attempt would read the values in vain
	return r.execute(ctx, client, request, 0)
}

// mgetInParts reads the keys of each partition with a small request.
func (r *Runner) mgetInParts(ctx context.Context, client Client, keys [][]byte) ([]api.Result, error) {
	parts, err := r.divide(keys)
	if err != nil {
		return nil, err
	}
	caller := client.NewCaller(ctx)
	defer caller.Task.Close()
	caller.BeforeLarge = StaySmall
	caller.ReportsRejections = true // the request for all keys reports them

	request := func(p *part) message.Request { return message.FromBatch(getAll(p.keys)) }
	results := make([]api.Result, len(keys))
	size := 0
	collect := func(p *part, replies []message.Reply) error {
		for i, result := range message.Results(replies) {
			results[p.indexes[i]] = result
			size += len(result.Value)
		}
		if size > limits.Small.Batch.Answer {
			return api.ErrTooLarge
		}
		return nil
	}
	if err := r.doParts(caller, parts, request, collect); err != nil {
		return nil, err
	}
	return results, nil
}

func getAll(keys [][]byte) api.Batch {
	commands := make([]api.Command, len(keys))
	for i, key := range keys {
		commands[i] = api.Command{Op: api.OpGet, Key: key}
	}
	return api.Batch{Commands: commands}
}
