package workers

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// The demo runs the jobs of a real queue library through faults, on this store and on
// Redis with a replica. It counts the acknowledged jobs that never ran.

const (
	// JobsPerSecond is the most that the producer enqueues. With [JobTime], that is a little more than
	// ten threads can run, so jobs wait in the queue.
	JobsPerSecond = 1000
	// JobTime is how long each job sleeps.
	JobTime = 12 * time.Millisecond
	// StallTime is how long the network between the servers stalls.
	StallTime = time.Second
	// WorkerThreads is the most jobs that a worker has popped and not finished.
	WorkerThreads = 10

	enqueuers    = 5
	pollInterval = 100 * time.Millisecond
	// quietTime is how long the queue must be empty before the missing jobs count as lost.
	quietTime = 3 * time.Second
	// A run fails if it takes longer than runWithin plus perJob for each job.
	runWithin = 2 * time.Minute
	perJob    = 20 * time.Millisecond
)

// Scenario is a fault that happens when half of the jobs are enqueued.
type Scenario struct {
	Name, Title string
	// stalls makes the network between the servers stall before the kill.
	stalls bool
	// killsWorker kills the worker instead of the primary.
	killsWorker bool
	// onPrimary connects the clients of the kvnodes to the primary. Those of Redis always are.
	onPrimary bool
}

// Scenarios are all scenarios.
var Scenarios = []Scenario{
	{Name: "kill", Title: "the primary is killed"},
	{Name: "stall", Title: "the network stalls for a second, then the primary is killed", stalls: true},
	{Name: "connected", Title: "the same, with the clients connected to the primary", stalls: true, onPrimary: true},
	{Name: "worker", Title: "the worker is killed", killsWorker: true},
}

// MayLose returns how many jobs the library can lose on a store that loses none. It removes a
// job before it runs it, so the job is gone if the worker or the reply does not survive.
func (s Scenario) MayLose() int {
	if s.killsWorker || s.onPrimary {
		return WorkerThreads
	}
	return 0
}

// DemoOptions configure a run.
type DemoOptions struct {
	Library Installed
	// Jobs is the number of jobs that must be acknowledged.
	Jobs int
	// Dir receives data and logs.
	Dir string
}

// DemoResult is the result of one scenario on one store.
type DemoResult struct {
	Tally
	// Store is the name of the store.
	Store string
}

// OnNodes runs a scenario on three new kvnodes.
func OnNodes(ctx context.Context, o DemoOptions, s Scenario, binary string) (DemoResult, error) {
	r := &run{DemoOptions: o, scenario: s}
	tally, err := r.play(ctx, func(ctx context.Context) error {
		return r.store.startNodes(ctx, binary, filepath.Join(o.Dir, "nodes"), o.Library.QueueKey)
	})
	return DemoResult{tally, "this store"}, err
}

// OnRedis runs a scenario on a new Redis primary with a replica.
func OnRedis(ctx context.Context, o DemoOptions, s Scenario, binary string) (DemoResult, error) {
	s.onPrimary = true
	r := &run{DemoOptions: o, scenario: s}
	var version string
	tally, err := r.play(ctx, func(ctx context.Context) (err error) {
		version, err = r.store.startRedis(ctx, binary, o.Dir)
		return err
	})
	return DemoResult{tally, "Redis " + version}, err
}

// run is one scenario on one store.
type run struct {
	DemoOptions
	scenario Scenario
	store    store
	// gateway is the one address that the clients know.
	gateway *relay
	queue   *Queue
}

func (r *run) play(ctx context.Context, startStore func(context.Context) error) (Tally, error) {
	limit := runWithin + time.Duration(r.Jobs)*perJob
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the run took longer than %v", limit))
	defer cancel()
	defer r.store.close()
	err := startStore(ctx)
	if err != nil {
		return Tally{}, err
	}
	entrance := r.store.survivor
	if r.scenario.onPrimary {
		entrance = r.store.primary
	}
	if r.gateway, err = newRelay(anyPort, entrance); err != nil {
		return Tally{}, err
	}
	defer r.gateway.close()
	r.queue, err = Start(ctx, Options{Library: r.Library, Addr: r.gateway.addr(), JobTime: JobTime, Dir: r.Dir})
	if err != nil {
		return Tally{}, err
	}
	defer r.queue.Close()
	if err := r.produceThroughFault(ctx); err != nil {
		return Tally{}, err
	}
	return r.drain(ctx)
}

// produceThroughFault enqueues the jobs, and injects the fault after half of them.
func (r *run) produceThroughFault(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	half := make(chan struct{})
	pace := rate.NewLimiter(JobsPerSecond, enqueuers)
	group.Go(func() error {
		return timing.Each(ctx, enqueuers, r.Jobs, func(ctx context.Context, _, number int) error {
			if number == r.Jobs/2 {
				close(half)
			}
			return r.enqueueOne(ctx, pace)
		})
	})
	group.Go(func() error {
		select {
		case <-half:
			return r.injectFault(ctx)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	return group.Wait()
}

// enqueueOne enqueues new jobs until one is acknowledged.
func (r *run) enqueueOne(ctx context.Context, pace *rate.Limiter) error {
	for {
		if err := pace.Wait(ctx); err != nil {
			return err
		}
		if err := r.queue.Enqueue(ctx); !errors.Is(err, ErrNotQueued) {
			return err
		}
		_ = sleep.For(ctx, pollInterval) // the next attempt checks the context
	}
}

func (r *run) injectFault(ctx context.Context) error {
	if r.scenario.killsWorker {
		return r.queue.ReplaceWorker()
	}
	if r.scenario.stalls {
		for _, link := range r.store.links {
			link.stall()
		}
		if err := sleep.For(ctx, StallTime); err != nil {
			return err
		}
	}
	if err := r.store.killPrimary(ctx); err != nil {
		return err
	}
	if r.scenario.stalls {
		for _, link := range r.store.links {
			link.reset()
		}
	}
	if err := r.store.failOver(ctx); err != nil {
		return err
	}
	r.gateway.redirect(r.store.survivor)
	return nil
}

// drain waits until all jobs have run, or until the queue has been empty and idle for a while.
func (r *run) drain(ctx context.Context) (Tally, error) {
	observer := redis.NewClient(&redis.Options{Addr: r.gateway.addr(), Protocol: 2, DisableIdentity: true})
	defer func() { _ = observer.Close() }()
	var last Tally
	changed := time.Now()
	for {
		tally := r.queue.Tally()
		length, err := observer.LLen(ctx, r.Library.QueueKey).Result()
		if err != nil || length > 0 || tally != last {
			last = tally
			changed = time.Now()
		} else if tally.Missing == 0 || time.Since(changed) > quietTime {
			return tally, nil
		}
		if sleep.For(ctx, pollInterval) != nil {
			return tally, errors.Join(context.Cause(ctx), err)
		}
	}
}
