package compare

import (
	"context"
	"fmt"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// batchClient sends several keys in one request. The Go client and [httpConn] implement it.
type batchClient interface {
	Batch(ctx context.Context, commands ...api.Command) ([]api.Result, error)
	MGet(ctx context.Context, keys ...string) ([]api.Result, error)
}

// connectBatchCaller returns a caller that sends depth keys at once: as a pipeline over Redis, and
// otherwise as a batch or an mget. Its connections close when ctx ends.
func connectBatchCaller(ctx context.Context, l load, depth int, s *servers, keys *keySpace) (caller, error) {
	newCaller := batchSetCaller
	if l.command == get {
		newCaller = batchGetCaller
	}
	switch l.access {
	case goClient:
		c, err := s.goClient(goClient)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, c.Close)
		return newCaller(ctx, c, keys, depth), nil
	case overHTTP:
		c, err := dialHTTP(ctx, s.endpoints[0])
		return newCaller(ctx, c, keys, depth), err
	default:
		c, err := s.dial(ctx, s.redisAddr)
		return pipelineCaller(l.command, keys, depth, func(string) *conn { return c }), err
	}
}

func batchSetCaller(ctx context.Context, c batchClient, keys *keySpace, depth int) caller {
	commands := make([]api.Command, depth)
	values := make([]valueBuffer, depth)
	for i := range values {
		values[i] = keys.newValueBuffer()
	}
	return func() (int, error) {
		for i := range commands {
			key := keys.random()
			commands[i] = api.Command{Op: api.OpSet, Key: []byte(key), Value: values[i].of(key)}
		}
		_, err := c.Batch(ctx, commands...)
		return depth, err
	}
}

func batchGetCaller(ctx context.Context, c batchClient, keys *keySpace, depth int) caller {
	requested := make([]string, depth)
	return func() (int, error) {
		for i := range requested {
			requested[i] = keys.random()
		}
		results, err := c.MGet(ctx, requested...)
		if err != nil {
			return depth, err
		}
		if len(results) != depth {
			return depth, fmt.Errorf("mget returns %d values for %d keys", len(results), depth)
		}
		for i, result := range results {
			if err := checkValue(keys, requested[i], result.Value); err != nil {
				return depth, err
			}
		}
		return depth, nil
	}
}
