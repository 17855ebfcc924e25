package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// ErrUnavailable is returned when a store does not accept all keys before the
// load begins.
var ErrUnavailable = errors.New("the store was not available")

// load is one run.
type load struct {
	Config
	store        target.Target
	keys         *keys
	chooser      *chooser
	recorder     *recorder
	availability *availability
	start        time.Time
	// mayHaveWritten is set once a write has succeeded or has had an unknown outcome.
	mayHaveWritten atomic.Bool
}

// Run puts a store under load for cfg.Duration, and then reads every key back.
// If ctx ends before, it reads nothing back. The result then has Interrupted
// set and the figures so far. Run returns an error if cfg is invalid,
// [ErrUnsupported], [ErrUnavailable] or a [target.Denial].
func Run(ctx context.Context, cfg Config, store target.Target) (*Result, error) {
	return run(ctx, cfg, store, func(ctx context.Context) {
		_ = sleep.For(ctx, cfg.Ramp+cfg.Warmup+cfg.Duration)
	})
}

// During is like Run, but the load lasts until do returns, regardless of
// cfg.Duration. do starts together with the load. If do fails, During returns
// its error and no result.
func During(ctx context.Context, cfg Config, store target.Target, do func(context.Context) error) (*Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var failure error
	cfg.Duration = timing.Forever
	r, err := run(ctx, cfg, store, func(ctx context.Context) {
		if failure = do(ctx); failure != nil {
			cancel()
		}
	})
	if err := errors.Join(failure, err); err != nil {
		return nil, err
	}
	return r, nil
}

func run(ctx context.Context, cfg Config, store target.Target, wait func(context.Context)) (*Result, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	note, err := cfg.Mix.fits(store)
	if err != nil {
		return nil, err
	}
	l := &load{
		Config:  cfg,
		store:   store,
		keys:    newKeys(cmp.Or(cfg.RunID, NewRunID()), cfg.Keys),
		chooser: newChooser(cfg.distribution(), cfg.Keys),
	}
	if cfg.Written != nil {
		defer func() { cfg.Written(l.writtenKeys()) }()
	}
	r := &Result{Load: cfg.Describe(), Workload: cfg.Mix.Name}
	if note != "" {
		r.Notes = append(r.Notes, note)
	}
	r.Fill, err = l.fill(ctx)
	if err != nil {
		return nil, err
	}
	l.measure(ctx, r, wait)
	if ctx.Err() == nil {
		r.Verified, r.Unreadable = l.verify(ctx)
	}
	r.Violations, r.Failures = l.recorder.found, l.recorder.failures
	r.Interrupted = ctx.Err() != nil
	return r, nil
}

// measure keeps the store under load until wait returns.
func (l *load) measure(ctx context.Context, r *Result, wait func(context.Context)) {
	cpu := timing.OwnCPU()
	l.begin()
	stop := make(chan struct{})
	watching := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() { l.watch(watching) })
	var offered offer
	var clients sync.WaitGroup
	clients.Go(func() { offered = l.send(ctx, stop) })
	wait(ctx)
	close(stop)
	clients.Wait()
	close(watching)
	watcher.Wait()
	r.collect(l, offered, timing.OwnCPU()-cpu)
}

// begin resets the clock and the figures of the load.
func (l *load) begin() {
	l.start = time.Now()
	l.recorder = newRecorder(l.start)
	l.availability = newAvailability(l.start, l.StallLimit)
}

// watch ends the intervals and reports the progress.
func (l *load) watch(end <-chan struct{}) {
	lead := l.Ramp + l.Warmup
	for next := time.Duration(0); ; {
		from := next
		if next += time.Second; from < lead && next > lead {
			next = lead
		}
		timer := time.NewTimer(time.Until(l.start.Add(next)))
		select {
		case <-timer.C:
			l.tell(l.recorder.cut(from >= lead))
		case <-end:
			timer.Stop()
			l.recorder.cut(from >= lead)
			return
		}
	}
}

// Progress says how far a run has come.
type Progress struct {
	// Phase is the current phase. Done and Total are times under load. Total is 0
	// if the end is not known.
	Phase       Phase
	Done, Total time.Duration
	// Keys is the number of keys that were written or read back so far, out of
	// AllKeys. Only the phases Filling and Verifying set them.
	Keys, AllKeys int
	// Failure explains why Keys has not grown since the last report, or why no
	// operation succeeded in Last. Otherwise it is nil.
	Failure error
	// Last is the interval that has just ended.
	Last Interval
	// Violations is the number of violations so far.
	Violations int
}

// Phase is a part of a run.
type Phase string

// The phases.
const (
	Filling   Phase = "fill"
	Warming   Phase = "warm-up"
	Measuring Phase = "load"
	Verifying Phase = "read back"
)

func (l *load) tell(i Interval) {
	if l.Progress == nil {
		return
	}
	p := Progress{Phase: Measuring, Done: i.To, Total: l.Ramp + l.Warmup + l.Duration, Last: i}
	if !i.Measured {
		p.Phase = Warming
	}
	if i.OK == 0 {
		p.Failure = l.recorder.lastFailed()
	}
	if l.Duration == timing.Forever {
		p.Total = 0
	}
	l.recorder.mu.Lock()
	p.Violations = l.recorder.found.Total()
	l.recorder.mu.Unlock()
	l.Progress(p)
}

// write writes a key and records the outcome in its ledger.
func (l *load) write(ctx context.Context, k *ledger, size int) error {
	shard := shardOf(k.name)
	seq := k.beginWrite()
	l.availability.begin(shard)
	_, err := l.store.Do(ctx, target.Op{Kind: target.Set, Key: k.name, Value: encodeValue(k.name, seq, size)})
	l.availability.end(shard, err == nil)
	outcome := target.OutcomeOf(err)
	if outcome != target.Failed {
		l.mayHaveWritten.Store(true)
	}
	switch outcome {
	case target.OK:
		k.acknowledge(seq)
	case target.Failed:
		l.recorder.convict(k.refuse(seq))
	}
	return err
}

// read reads a key and checks the answer against its ledger.
func (l *load) read(ctx context.Context, k *ledger, missing Kind) error {
	began := k.beginRead()
	r, err := l.store.Do(ctx, target.Op{Kind: target.Get, Key: k.name})
	if err != nil {
		k.giveUpRead(began)
		return err
	}
	l.recorder.convict(k.endRead(began, r.Value, r.Found, missing))
	return nil
}

// Fill has the figures for writing all keys before the load.
type Fill struct {
	Keys    int           `json:"keys"`
	Elapsed time.Duration `json:"elapsed_ns"`
}

// fill writes all keys. It retries each write until it may have been executed. It
// stops if the store denies a write.
func (l *load) fill(ctx context.Context) (Fill, error) {
	bounded, cancel := context.WithTimeoutCause(ctx, l.FillTimeout, fmt.Errorf("it took longer than %v", l.FillTimeout))
	defer cancel()
	bounded, deny := context.WithCancelCause(bounded)
	defer deny(nil)
	l.begin()
	begun := time.Now()
	var acknowledged atomic.Int64
	done := l.each(Filling, func(number uint64, k *ledger) bool {
		random := rand.New(rand.NewPCG(l.Seed, scatter(number)))
		for bounded.Err() == nil {
			err := l.write(bounded, k, l.ValueSize.choose(random))
			if err == nil {
				acknowledged.Add(1)
				return true
			}
			if target.Denial(err) != nil {
				deny(err)
			}
			outcome := target.OutcomeOf(err)
			if bounded.Err() == nil {
				l.recorder.fail(outcome, err)
			}
			if outcome != target.Failed {
				return bounded.Err() == nil
			}
			timing.Wait(bounded.Done(), refusedPause)
		}
		return false
	})
	last := l.recorder.failures.Failed
	l.keys.inserted.Store(uint64(l.Keys))
	switch {
	case ctx.Err() != nil:
		return Fill{}, context.Cause(ctx)
	case target.Denial(context.Cause(bounded)) != nil:
		return Fill{}, context.Cause(bounded)
	case done < l.Keys && last == nil:
		return Fill{}, fmt.Errorf("%w: it accepted %d of %d keys: %w", ErrUnavailable, done, l.Keys, context.Cause(bounded))
	case done < l.Keys:
		return Fill{}, fmt.Errorf("%w: it accepted %d of %d keys: %w", ErrUnavailable, done, l.Keys, last)
	}
	if acknowledged.Load() == 0 {
		return Fill{}, fmt.Errorf("%w: it acknowledged none of %d writes: %w", ErrUnavailable, l.Keys, l.recorder.failures.Unknown)
	}
	return Fill{done, time.Since(begun)}, nil
}

// verify reads all keys back. It returns the number of keys that it read, and
// of those that it could not read in time.
func (l *load) verify(ctx context.Context) (verified, unreadable int) {
	ctx, cancel := context.WithTimeoutCause(ctx, l.VerifyTimeout, fmt.Errorf("it took longer than %v", l.VerifyTimeout))
	defer cancel()
	var written atomic.Int64
	verified = l.each(Verifying, func(_ uint64, k *ledger) bool {
		if !k.written() {
			return false
		}
		written.Add(1)
		for {
			err := l.read(ctx, k, Lost)
			if err == nil {
				return true
			}
			l.recorder.fail(target.Failed, err)
			if !timing.Wait(ctx.Done(), refusedPause) {
				return false
			}
		}
	})
	return verified, int(written.Load()) - verified
}

// each calls do for all keys, from as many goroutines as there are clients. It
// returns how many calls returned true.
func (l *load) each(phase Phase, do func(number uint64, k *ledger) bool) int {
	var done atomic.Int64
	total := int(l.keys.len())
	end := make(chan struct{})
	var watcher sync.WaitGroup
	if l.Progress != nil {
		watcher.Go(func() { l.tellKeys(end, Progress{Phase: phase, AllKeys: total}, &done) })
	}
	// do has its own timeout, after which it must still see the remaining keys.
	_ = timing.Each(context.Background(), l.Clients, total, func(_ context.Context, _, number int) error {
		if do(uint64(number), l.keys.at(uint64(number))) {
			done.Add(1)
		}
		return nil
	})
	close(end)
	watcher.Wait()
	return int(done.Load())
}

// tellKeys reports the number of keys that are done each second, until end is closed.
func (l *load) tellKeys(end <-chan struct{}, p Progress, done *atomic.Int64) {
	for timing.Wait(end, time.Second) {
		before := p.Keys
		p.Keys = int(done.Load())
		p.Failure = nil
		if p.Keys == before {
			p.Failure = l.recorder.lastFailed()
		}
		l.Progress(p)
	}
}

// refusedPause is how long a client waits after an operation that was not
// executed. Without the pause, clients would flood a store that is down.
const refusedPause = 10 * time.Millisecond
