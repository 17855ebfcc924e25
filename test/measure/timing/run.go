package timing

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Client executes one request, and checks its response. It returns the number of operations in
// the request, even if they failed. For example, a pipeline of 100 commands has 100 operations.
type Client func() (operations int, err error)

// ErrBroken marks an error after which a [Client] cannot continue. The other clients go on.
var ErrBroken = errors.New("the connection is broken")

// Clients returns count clients that all call request, which executes one operation.
func Clients(count int, request func() error) []Client {
	client := func() (int, error) { return 1, request() }
	return slices.Repeat([]Client{client}, count)
}

// Load is a set of clients that repeat their requests.
type Load struct {
	// Clients each run in a goroutine of their own. Their number limits the requests in flight.
	Clients []Client
	// Rate is the requests per second of an open loop, and 0 for a closed loop.
	Rate float64
	// ToCompletion extends the measured time until the last request has completed. Use it if one request
	// can take longer than the whole run. Such a load has no warm-up.
	ToCompletion bool
	// Servers are the IDs of the processes whose CPU time is measured. This requires Linux.
	Servers []int
	// Timeline, if not nil, records each successful request.
	Timeline *Timeline
	// OnMeasuring, if not nil, is called when the warm-up ends.
	OnMeasuring func()

	// sleep is the [Loop].Sleep of tests on virtual time.
	sleep func(time.Duration)
}

// For warms the clients up, and then measures them for a duration. It returns early if ctx ends.
// Failed requests are part of the result, and cause no error.
func (l Load) For(ctx context.Context, warmUp, duration time.Duration) (Result, error) {
	run := l.Start(ctx)
	if !l.ToCompletion {
		_ = sleep.For(ctx, warmUp) // the result reports the cause
	}
	run.beginMeasuring()
	_ = sleep.For(ctx, duration)
	return run.Stop()
}

// During measures the clients while disturb runs. It also stops them if disturb ends its
// goroutine, as a failing test does.
func (l Load) During(ctx context.Context, disturb func()) (result Result, err error) {
	run := l.Start(ctx)
	defer func() { result, err = run.Stop() }()
	run.beginMeasuring()
	disturb()
	return result, err
}

// Run is a running [Load]. Its clients do not pause between the warm-up and the measurement,
// because clients that all start at once are not in a steady state.
type Run struct {
	load Load
	ctx  context.Context
	// stop is closed when the measured time ends, and done when all clients have returned.
	stop, done chan struct{}
	recorder   Recorder
	// warmUp is nil until the warm-up ends. began and cpuBefore are from that moment.
	warmUp    *Statistics
	began     time.Time
	cpuBefore cpuSample

	failed     sync.Once
	firstError error
}

// Start starts the warm-up. The caller must call [Run.Stop] or [Run.Wait].
func (l Load) Start(ctx context.Context) *Run {
	r := &Run{load: l, ctx: ctx, stop: make(chan struct{}), done: make(chan struct{})}
	if l.ToCompletion {
		r.beginMeasuring()
	}
	senders := make([]Sender, len(l.Clients))
	for i, client := range l.Clients {
		senders[i] = r.sender(i, client)
	}
	go func() {
		defer close(r.done)
		Loop{Rate: l.Rate, Sleep: l.sleep}.Run(ctx, time.Now(), r.stop, senders)
	}()
	return r
}

// sender returns a sender that records the requests of the client with a number.
func (r *Run) sender(number int, client Client) Sender {
	return func(_ uint64, due time.Time) bool {
		operations, err := client()
		ended := time.Now()
		if err != nil {
			r.recorder.Record(number, Counts{Failed: int64(operations)}, 0)
			r.failed.Do(func() { r.firstError = err })
			return !errors.Is(err, ErrBroken) && r.ctx.Err() == nil
		}
		r.recorder.Record(number, Counts{OK: int64(operations)}, ended.Sub(due))
		if r.load.Timeline != nil {
			r.load.Timeline.add(due, ended)
		}
		return true
	}
}

// beginMeasuring ends the warm-up, unless it has ended already.
func (r *Run) beginMeasuring() {
	if r.warmUp != nil {
		return
	}
	if r.load.OnMeasuring != nil {
		r.load.OnMeasuring()
	}
	r.cpuBefore = sampleCPU(r.load.Servers)
	r.began = time.Now()
	r.warmUp = r.recorder.Cut()
}

// Wait is like [Run.Stop], but first waits until all clients of a closed loop have returned [ErrBroken].
func (r *Run) Wait() (Result, error) {
	<-r.done
	return r.Stop()
}

// Stop ends the measured time, and waits for the requests in flight. It returns an error if the
// context of the run has ended, or if the CPU time of a server is unknown.
func (r *Run) Stop() (Result, error) {
	r.beginMeasuring()
	close(r.stop)
	if r.load.ToCompletion {
		<-r.done
	}
	result := Result{Elapsed: time.Since(r.began)}
	all := r.recorder.Cut()
	result.Measured = int(all.OK)
	cpu := sampleCPU(r.load.Servers)
	result.ServerCPU = cpu.servers - r.cpuBefore.servers
	result.GeneratorCPU = cpu.generator - r.cpuBefore.generator

	// A request that ends after the measured time has a latency too, or a starving client would not show.
	<-r.done
	all.Merge(r.recorder.Cut())
	result.Latency = all.Latencies.Summary()
	all.Add(r.warmUp.Counts)
	result.Acknowledged = int(all.OK)
	result.Failed = int(all.Failed)
	result.FirstError = r.firstError
	return result, cmp.Or(context.Cause(r.ctx), r.cpuBefore.err, cpu.err)
}

// cpuSample is the CPU time that the servers and this process have used so far, in seconds.
type cpuSample struct {
	servers, generator float64
	err                error
}

func sampleCPU(servers []int) cpuSample {
	seconds, err := CPUSeconds(servers...)
	return cpuSample{servers: seconds, generator: OwnCPU().Seconds(), err: err}
}
