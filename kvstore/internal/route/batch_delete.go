package route

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// deletionsAtOnce is how many partitions [Runner.DeleteKeys] writes to at a time. They share
	// the writes to the disks.
	deletionsAtOnce = 64
	// deleteAttempts is how often a part is sent while it is refused as unavailable. Deletions can arrive
	// faster than the storage applies them, and the primary then refuses writes for a while.
	deleteAttempts = 10
)

// DeleteKeys deletes keys of any partitions, and returns how many of them had a value. It is not
// atomic. After an error, the number is that of the keys that are known to be deleted. The error
// is [api.ErrOutcomeUnknown] if there may be more.
func (r *Runner) DeleteKeys(ctx context.Context, client Client, keys [][]byte) (deleted int64, failure error) {
	parts, err := r.divide(keys)
	if err != nil {
		return 0, err
	}
	var mu sync.Mutex
	var running errgroup.Group
	running.SetLimit(deletionsAtOnce)
	for _, p := range parts {
		running.Go(func() error {
			mu.Lock()
			failed := failure != nil
			mu.Unlock()
			if failed {
				return nil
			}

			n, err := r.deletePart(ctx, client, p)
			mu.Lock()
			defer mu.Unlock()
			deleted += n
			if failure == nil || errors.Is(err, api.ErrOutcomeUnknown) {
				failure = err
			}
			return nil
		})
	}
	_ = running.Wait() // the error is in failure
	return deleted, failure
}

func (r *Runner) deletePart(ctx context.Context, client Client, p *part) (deleted int64, err error) {
	defer r.router.Recover(func(panicked error) { err = panicked })
	caller := client.NewCaller(ctx)
	defer caller.Task.Close()
	for attempt := 1; ; attempt++ {
		replies, err := r.router.Do(caller, p.command([]byte("del")))
		if err == nil {
			return replies[0].Int, nil
		}
		if !errors.Is(err, api.ErrUnavailable) || attempt == deleteAttempts || endsSoon(ctx) {
			return 0, err
		}
	}
}

// endsSoon reports whether the context may end during another attempt. The outcome of that attempt would
// be unknown, so it is better not to begin it.
func endsSoon(ctx context.Context) bool {
	if ctx.Err() != nil {
		return true
	}
	deadline, ok := ctx.Deadline()
	return ok && time.Until(deadline) < 2*engine.RouteTimeout
}
