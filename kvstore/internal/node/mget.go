package node

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// mgetAtOnce is how many partitions one request reads concurrently.
const mgetAtOnce = 8

// MGet returns the states of 1 to [api.MaxBatchCommands] keys, in the order of
// the keys. They may be in different partitions. Each read is linearizable, and
// the keys of one partition are read at the same instant. req.Key is ignored.
func (rt *Router) MGet(ctx context.Context, req Request, keys [][]byte) ([]api.Result, error) {
	if len(keys) == 0 || len(keys) > api.MaxBatchCommands {
		return nil, api.Errorf(api.CodeBadRequest, "keys: there are %d, use 1 to %d", len(keys), api.MaxBatchCommands)
	}
	commands := make([]api.Command, len(keys))
	for i, key := range keys {
		commands[i] = api.Command{Op: api.OpGet, Key: key}
	}
	byPartition, err := rt.split(commands)
	if err != nil {
		return nil, err
	}
	return rt.each(ctx, req, commands, byPartition)
}

// split returns the indexes of the commands for each partition.
func (rt *Router) split(commands []api.Command) (map[int][]int, error) {
	byPartition := map[int][]int{}
	for i := range commands {
		if err := checkKey(commands[i].Key); err != nil {
			return nil, err
		}
		part, err := rt.partition(commands[i].Key)
		if err != nil {
			return nil, err
		}
		byPartition[part] = append(byPartition[part], i)
	}
	return byPartition, nil
}

// each executes the commands of each partition as a batch.
func (rt *Router) each(ctx context.Context, req Request, commands []api.Command, byPartition map[int][]int) ([]api.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		results = make([]api.Result, len(commands))
		size    atomic.Int64
		slots   = make(chan struct{}, mgetAtOnce)
		wg      sync.WaitGroup
		failure error // the first error, which cancels the other batches
		once    sync.Once
	)
	fail := func(err error) {
		once.Do(func() { failure = err })
		cancel()
	}
	for _, of := range byPartition {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			defer rt.node.recoverRequest(fail)
			if err := rt.executeSome(ctx, req, commands, of, results, &size); err != nil {
				fail(err)
			}
		})
	}
	wg.Wait()
	if failure != nil {
		return nil, failure
	}
	return results, nil
}

// executeSome executes the commands of one partition. of holds their indexes in commands
// and into.
func (rt *Router) executeSome(ctx context.Context, req Request, commands []api.Command, of []int, into []api.Result, size *atomic.Int64) error {
	b := api.Batch{Commands: make([]api.Command, len(of))}
	for i, k := range of {
		b.Commands[i] = commands[k]
	}
	results, err := rt.Execute(ctx, req, b)
	if err != nil {
		return err
	}
	for i, k := range of {
		into[k] = results[i]
		if commands[k].Op == api.OpDelete {
			into[k].Value = nil // callers only count the deleted keys
		}
		if commands[k].Op == api.OpGet && size.Add(int64(len(results[i].Value))) > api.MaxAnswerBytes {
			return api.Errorf(api.CodeTooLarge, "keys: the values have more than %d bytes in total: request fewer keys", api.MaxAnswerBytes)
		}
	}
	return nil
}
