package route

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// ExecuteThen executes a batch like [Runner.Execute], and passes its results to next, unless the
// batch fails first. If this node is the primary, next runs before the commit, and a write that it
// makes to the same partition shares that commit.
//
// If next runs before the commit, a failover may still undo the batch. So next must make its write
// conditional on a version in the results: that write then fails if the batch was undone. Nothing of the
// results may reach a client before that write has succeeded, or ExecuteThen has returned nil.
func (r *Runner) ExecuteThen(ctx context.Context, client Client, b api.Batch, next func([]api.Result)) error {
	caller := client.NewCaller(ctx)
	defer caller.Task.Close()

	placed := PlaceOne(r.router, caller, message.FromBatch(b))
	replies, early := Uncommitted(placed)
	if early {
		next(message.Results(replies))
	}
	r.router.EndPipeline(caller)
	replies, err := placed.Wait()
	if err == nil && !early {
		next(message.Results(replies))
	}
	return err
}
