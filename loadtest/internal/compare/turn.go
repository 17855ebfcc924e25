package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// answerWithin is how long a turn may overrun before its connections close.
	answerWithin = time.Minute
	// quietCores is the CPU use below which all servers together count as idle.
	quietCores = 0.5
)

// turn is the result of running a load once.
type turn struct {
	// succeeded and failed count operations. Only failed includes the warm-up.
	succeeded, failed int
	// firstError is why an operation failed, nil if none did.
	firstError error
	elapsed    time.Duration
	// serverCPU and generatorCPU are in seconds.
	serverCPU, generatorCPU float64
}

// rate returns the successful operations per second.
func (t turn) rate() float64 { return float64(t.succeeded) / t.elapsed.Seconds() }

// per100k converts CPU seconds to those for 100,000 successful operations.
func (t turn) per100k(seconds float64) float64 { return seconds * 100_000 / float64(t.succeeded) }

func (t turn) String() string {
	s := fmt.Sprintf("%8s/s  CPU s per 100,000: servers %s, generator %s", number(t.rate()), number(t.per100k(t.serverCPU)), number(t.per100k(t.generatorCPU)))
	if t.failed > 0 {
		s += fmt.Sprintf("  %d FAILED: %v", t.failed, t.firstError)
	}
	return s
}

// turn connects the callers of a load, warms them up, and measures them for d.
// It calls begin, unless that is nil, when the measurement begins.
func (c *comparison) turn(ctx context.Context, l load, d time.Duration, begin func()) (turn, error) {
	if err := c.settle(ctx); err != nil {
		return turn{}, err
	}
	connected, disconnect := context.WithTimeout(ctx, 2*d+answerWithin)
	defer disconnect()
	s := c.servers[l.system]
	callers, err := connect(connected, l, s, c.keys)
	if err != nil {
		return turn{}, err
	}
	var warmUp turn
	if l.command != dbSize { // one of these can take longer than the turn
		warmUp = drive(ctx, callers, d/5)
	}
	if begin != nil {
		begin()
	}
	serversBefore, err1 := usageOf(s.pids...)
	generatorBefore, err2 := usageOf(os.Getpid())
	t := drive(ctx, callers, d)
	serversAfter, err3 := usageOf(s.pids...)
	generatorAfter, err4 := usageOf(os.Getpid())
	t.serverCPU = serversAfter.cpuSeconds - serversBefore.cpuSeconds
	t.generatorCPU = generatorAfter.cpuSeconds - generatorBefore.cpuSeconds
	t.addFailures(warmUp)
	if l.command.transfers() {
		if err := s.accounts.audit(ctx, s); err != nil {
			t.addFailures(turn{failed: 1, firstError: err})
		}
	}
	return t, cmp.Or(context.Cause(ctx), err1, err2, err3, err4)
}

func (t *turn) addFailures(other turn) {
	t.failed += other.failed
	t.firstError = cmp.Or(t.firstError, other.firstError)
}

// drive repeats each caller for d, and then waits for the last replies. Their errors
// count, but not their time: Valkey can take a second for a WAITAOF that no other follows.
func drive(ctx context.Context, callers []caller, d time.Duration) turn {
	var (
		stop    atomic.Bool
		running sync.WaitGroup
	)
	parts := make([]turn, len(callers))
	// A single caller may complete few requests, so its last one counts with its time.
	countLast := len(callers) == 1
	began := time.Now()
	for i, call := range callers {
		running.Go(func() { parts[i] = call.until(&stop, countLast) })
	}
	_ = pause(ctx, d) // the turn reports the end of ctx
	stop.Store(true)
	total := turn{elapsed: time.Since(began)}
	running.Wait()
	if countLast {
		total.elapsed = time.Since(began)
	}
	for _, part := range parts {
		total.succeeded += part.succeeded
		total.addFailures(part)
	}
	return total
}

// until repeats the caller until stop is set or its connection breaks. A request that
// succeeds after the stop counts only with countLast.
func (call caller) until(stop *atomic.Bool, countLast bool) turn {
	var t turn
	for {
		operations, err := call()
		last := stop.Load()
		if err != nil {
			t.addFailures(turn{failed: operations, firstError: err})
		} else if !last || countLast {
			t.succeeded += operations
		}
		if last || errors.Is(err, errBroken) {
			return t
		}
	}
}

// settle waits until the servers are idle, at most for the duration of a turn.
// Otherwise work that one turn has left, such as a compaction, would slow the next.
func (c *comparison) settle(ctx context.Context) error {
	const sample = 100 * time.Millisecond
	var pids []int
	for _, s := range c.servers {
		pids = append(pids, s.pids...)
	}
	for range c.Duration / sample {
		before, err1 := usageOf(pids...)
		err2 := pause(ctx, sample)
		after, err3 := usageOf(pids...)
		if err := cmp.Or(err1, err2, err3); err != nil || after.cpuSeconds-before.cpuSeconds < quietCores*sample.Seconds() {
			return err
		}
	}
	return nil
}
