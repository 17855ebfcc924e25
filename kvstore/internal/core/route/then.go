package route

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// ExecuteThen executes a batch like [Router.Execute], and passes its results to next, unless the
// batch fails first. If this node is the primary, next runs before the commit, and a write that it
// makes to the same partition shares that commit.
//
// The batch may still be lost then. So next must make its write conditional on a version in the
// results, which must not reach a client before that write or ExecuteThen has succeeded.
func (rt *Router) ExecuteThen(ctx context.Context, client Client, b api.Batch, next func([]api.Result)) error {
	caller := client.caller(ctx)
	defer caller.Task.Close()

	pipeline := Pipeline{Requests: []message.Request{message.FromBatch(b)}}
	placed := rt.Place(caller, &pipeline, nil)[0]
	replies, early := Uncommitted(placed)
	if early {
		next(message.Results(replies))
	}
	rt.EndPipeline(caller)
	replies, err := placed.Wait()
	if err == nil && !early {
		next(message.Results(replies))
	}
	return err
}
