package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/workers"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// library returns the library whose jobs a command runs, or nil.
func (c command) library() *workers.Library {
	switch c {
	case sidekiqJob:
		return workers.Sidekiq
	case celeryJob:
		return workers.Celery
	default:
		return nil
	}
}

// findLibraries looks for the libraries of the selected rows.
func (r *Result) findLibraries(ctx context.Context) {
	for _, row := range r.rows {
		if library := row.load.command.library(); library != nil {
			installed, err := library.Find(ctx)
			r.libraries[library] = foundLibrary{installed, err}
		}
	}
}

// foundLibrary is an installed library, or the reason why there is none.
type foundLibrary struct {
	workers.Installed
	err error
}

// libraryTurn is like [comparison.turn] for the jobs of a library. Each caller has the producer
// enqueue an empty job, and waits until the worker has run it.
func (c *comparison) libraryTurn(ctx context.Context, l load, d time.Duration) (timing.Result, error) {
	dir, err := os.MkdirTemp(c.dir, l.String()+"-")
	if err != nil {
		return timing.Result{}, err
	}
	starting, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	library := c.result.libraries[l.command.library()].Installed
	queue, err := workers.Start(starting, workers.Options{Library: library, Addr: c.servers[l.system].redisAddr, Dir: dir})
	if err != nil {
		return timing.Result{}, err
	}
	defer queue.Close()
	t, err := c.drive(ctx, l, d, func(connected context.Context) ([]caller, error) {
		return slices.Repeat([]caller{jobCaller(connected, queue)}, c.Callers), nil
	})
	if repeated := queue.Tally().Repeated; repeated > 0 {
		t.Add(timing.Totals{Failed: repeated, FirstError: fmt.Errorf("%d jobs have run twice", repeated)})
	}
	return t, err
}

func jobCaller(ctx context.Context, queue *workers.Queue) caller {
	return func() (int, error) {
		err := queue.Run(ctx)
		if errors.Is(err, workers.ErrNotQueued) {
			return 1, err
		}
		return 1, broken(err)
	}
}
