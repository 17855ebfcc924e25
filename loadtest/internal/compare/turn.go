package compare

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	loadgen "github.com/skshohagmiah/clusterkit/internal/measure/load"
)

const (
	// answerWithin is how long a turn may overrun before its connections close.
	answerWithin = time.Minute
	// quietCores is the CPU use below which all servers together count as idle.
	quietCores = 0.5
)

// counts are the operations of a load.
type counts struct {
	// measured is the number of operations that succeeded in the measured time.
	measured int
	// acknowledged and failed include the warm-up and the last replies.
	acknowledged, failed int
	// firstError is why an operation failed, nil if none did.
	firstError error
}

func (c *counts) add(other counts) {
	c.measured += other.measured
	c.acknowledged += other.acknowledged
	c.failed += other.failed
	c.firstError = cmp.Or(c.firstError, other.firstError)
}

// latency describes the times of requests. A pipeline is one request.
type latency struct{ median, p99, p999, longest time.Duration }

// turn is the result of running a load once.
type turn struct {
	counts
	latency
	elapsed time.Duration
	// serverCPU and generatorCPU are in seconds.
	serverCPU, generatorCPU float64
}

// rate returns the successful operations per second.
func (t turn) rate() float64 { return float64(t.measured) / t.elapsed.Seconds() }

// per100k converts CPU seconds to those for 100,000 successful operations.
func (t turn) per100k(seconds float64) float64 { return seconds * 100_000 / float64(t.measured) }

func (t turn) String() string {
	s := fmt.Sprintf("%8s/s  CPU s per 100,000: servers %s, generator %s  longest request %v",
		number(t.rate()), seconds(t.per100k(t.serverCPU)), seconds(t.per100k(t.generatorCPU)), loadgen.Round(t.longest))
	if t.failed > 0 {
		s += fmt.Sprintf("  %d FAILED: %v", t.failed, t.firstError)
	}
	return s
}

// turn connects the callers of a load, measures them for d, and checks what they wrote.
// It calls begin, unless that is nil, when the measurement begins.
func (c *comparison) turn(ctx context.Context, l load, d time.Duration, begin func()) (turn, error) {
	if all := l.command.collections(); all != nil {
		return c.collectionTurn(ctx, l, all, d, begin)
	}
	if l.command.library() != nil {
		return c.libraryTurn(ctx, l, d, begin)
	}
	s := c.servers[l.system]
	t, err := c.drive(ctx, l, d, begin, func(connected context.Context) ([]caller, error) {
		return connect(connected, l, l.callers(c.Callers), s, c.keys)
	})
	if err != nil {
		return t, err
	}
	if err := audit(ctx, l, s, t); err != nil {
		t.add(counts{failed: 1, firstError: err})
	}
	return t, context.Cause(ctx)
}

// drive waits for idle servers, and measures the callers that connect returns. Their connections
// must close when its context ends.
func (c *comparison) drive(ctx context.Context, l load, d time.Duration, begin func(), connect func(context.Context) ([]caller, error)) (turn, error) {
	if err := c.settle(ctx); err != nil {
		return turn{}, err
	}
	connected, disconnect := context.WithTimeout(ctx, c.WarmUp+d+answerWithin)
	defer disconnect()
	callers, err := connect(connected)
	if err != nil {
		return turn{}, err
	}
	t, err := c.measure(ctx, l, callers, d, begin)
	return t, cmp.Or(context.Cause(ctx), err)
}

// measure warms the callers up, and then measures them for d. If ctx ends, it returns
// early and without an error.
func (c *comparison) measure(ctx context.Context, l load, callers []caller, d time.Duration, begin func()) (turn, error) {
	// One DBSIZE can take longer than the turn. So all of them count, with all their time.
	countAll := l.command == dbSize
	drv := driver{countLast: countAll}
	drv.measuring.Store(countAll)
	drv.start(callers)
	if !countAll {
		_ = sleep.For(ctx, c.WarmUp)
	}
	if begin != nil {
		begin()
	}
	pids := c.servers[l.system].pids
	serversBefore, err1 := cpuSeconds(pids...)
	generatorBefore, err2 := cpuSeconds(os.Getpid())
	began := time.Now()
	drv.measuring.Store(true)
	_ = sleep.For(ctx, d)
	drv.stopped.Store(true)
	t := turn{elapsed: time.Since(began)}
	serversAfter, err3 := cpuSeconds(pids...)
	generatorAfter, err4 := cpuSeconds(os.Getpid())
	t.counts, t.latency = drv.wait()
	if countAll {
		t.elapsed = time.Since(began)
	}
	t.serverCPU = serversAfter - serversBefore
	t.generatorCPU = generatorAfter - generatorBefore
	return t, cmp.Or(err1, err2, err3, err4)
}

// audit returns an error if the accounts or the busy keys are wrong after a turn.
func audit(ctx context.Context, l load, s *servers, t turn) error {
	if l.command.transfers() {
		return s.accounts.audit(ctx, s)
	}
	if !l.command.busy() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin+time.Duration(t.acknowledged)*fillPerKey)
	defer cancel()
	c, err := s.dial(ctx, s.redisAddr)
	if err != nil {
		return err
	}
	return s.busyKeys.audit(c, l.command, t)
}

// idleCores returns the CPU use of servers without requests, over the time of a turn.
func (c *comparison) idleCores(ctx context.Context, s *servers) (float64, error) {
	err1 := sleep.ForCause(ctx, c.WarmUp)
	before, err2 := cpuSeconds(s.pids...)
	began := time.Now()
	err3 := sleep.ForCause(ctx, c.Duration)
	after, err4 := cpuSeconds(s.pids...)
	return (after - before) / time.Since(began).Seconds(), cmp.Or(err1, err2, err3, err4)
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
		before, err1 := cpuSeconds(pids...)
		err2 := sleep.ForCause(ctx, sample)
		after, err3 := cpuSeconds(pids...)
		if err := cmp.Or(err1, err2, err3); err != nil || after-before < quietCores*sample.Seconds() {
			return err
		}
	}
	return nil
}
