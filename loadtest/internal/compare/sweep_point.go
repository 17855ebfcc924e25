package compare

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// sweepWriteKeys is the number of keys that a point writes to.
	sweepWriteKeys = 100_000
	// sweepReadKeys and sweepReadBytes limit the data that a point must write before it reads.
	sweepReadKeys  = 10_000
	sweepReadBytes = 32 << 20
	// maxInFlight limits the requests of an open loop, because each needs its own connections.
	// A node accepts that many if it may open 16,384 files.
	maxInFlight = 2000
)

// point is one load of a sweep.
type point struct {
	label      string
	access     access
	command    command
	rtt        time.Duration
	duration   time.Duration
	clients    int
	valueBytes int
	// depth is the number of keys in a pipeline or a batch. If it is more than 1, there is one client.
	depth int
	// offeredRate is the requests per second of an open loop, and 0 for a closed loop.
	offeredRate float64
}

// sample is one measurement of a point.
type sample struct {
	timing.Result
	peak timing.Memory
}

// overloaded returns the same load as an open loop at twice a peak throughput.
func (p point) overloaded(peak float64) point {
	rate := 2 * peak
	p.label = printer.Sprintf("offered %.0f/s", rate)
	p.offeredRate = rate
	p.clients = min(maxInFlight, 1+int(rate*p.duration.Seconds()))
	return p
}

// measure runs a point on a new cluster, so that it inherits no deferred storage work.
func (o SweepOptions) measure(ctx context.Context, p point) (m sample, err error) {
	options := Options{Binary: o.Binary, Env: o.Env, Dir: o.Dir, ValueBytes: p.valueBytes}
	err = withCluster(ctx, options, p.rtt, func(s *servers) (err error) {
		m, err = p.run(ctx, s)
		return err
	})
	return m, err
}

// run connects the clients of the point, warms them up, and measures them.
func (p point) run(ctx context.Context, s *servers) (sample, error) {
	keys, err := p.prepareKeys(ctx, s)
	if err != nil {
		return sample{}, fmt.Errorf("write the keys: %w", err)
	}
	connected, disconnect := context.WithTimeout(ctx, 2*(p.duration+answerWithin))
	defer disconnect()
	callers, err := p.connect(connected, s, keys)
	if err != nil {
		return sample{}, err
	}
	warmUp, err := p.warmUp(ctx, s, callers)
	if err != nil {
		return sample{}, err
	}
	m, err := runToCompletion(ctx, s, timing.Load{Clients: callers, Rate: p.offeredRate}, p.duration)
	warmUp.Measured = 0 // but its failures count
	m.Add(warmUp)
	return m, err
}

// warmUp runs the load for a quarter of its duration. Slow reads need up to four such periods, until the heaps
// and socket buffers have grown to their size.
func (p point) warmUp(ctx context.Context, s *servers, callers []caller) (counts timing.Totals, err error) {
	const periods, readsPerCaller = 4, 8
	for range periods {
		m, err := runToCompletion(ctx, s, timing.Load{Clients: callers}, p.duration/4)
		counts.Add(m.Totals)
		if err != nil || p.command == set || counts.Measured >= readsPerCaller*len(callers)*p.depth {
			return counts, err
		}
	}
	return counts, nil
}

// prepareKeys returns the keys of the point. For reads, it writes them first.
func (p point) prepareKeys(ctx context.Context, s *servers) (*keySpace, error) {
	if p.command == set {
		return newKeySpace(sweepWriteKeys, p.valueBytes), nil
	}
	keys := newKeySpace(min(sweepReadKeys, sweepReadBytes/p.valueBytes), p.valueBytes)
	if err := fill(ctx, s, keys); err != nil {
		return nil, err
	}
	return keys, s.storeBacklog(ctx)
}

// connect returns the callers of the point. Their connections close when ctx ends.
func (p point) connect(ctx context.Context, s *servers, keys *keySpace) ([]caller, error) {
	l := load{kvstore, p.access, p.command}
	if p.depth > 1 || p.access == pipelined {
		call, err := connectBatchCaller(ctx, l, p.depth, s, keys)
		return []caller{call}, err
	}
	return connect(ctx, l, p.clients, s, keys)
}

// runToCompletion starts requests for d, and measures until the last one has completed. A fixed
// window would be imprecise, because a large batch can take longer than d.
func runToCompletion(ctx context.Context, s *servers, l timing.Load, d time.Duration) (sample, error) {
	var m sample
	var sampler errgroup.Group
	running, completed := context.WithCancel(ctx)
	sampler.Go(func() (err error) {
		m.peak, err = timing.PeakMemory(running, s.pids...)
		return err
	})
	l.ToCompletion = true
	var err error
	m.Result, err = l.For(ctx, 0, d)
	completed()
	errMemory := sampler.Wait()
	return m, cmp.Or(err, errMemory)
}
