package compare

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

const (
	// answerWithin is how long a turn may overrun before its connections close.
	answerWithin = time.Minute
	// quietCores is the CPU use below which all servers together count as idle.
	quietCores = 0.5
)

// describe returns the line of progress for a turn, which is one run of a load.
func describe(t timing.Result) string {
	s := fmt.Sprintf("%8s/s  CPU s per 100,000: servers %s, generator %s  longest request %v",
		number(t.Rate()), seconds(t.Per100k(t.ServerCPU)), seconds(t.Per100k(t.GeneratorCPU)), timing.Round(t.Latency.Max))
	if t.Failed > 0 {
		s += fmt.Sprintf("  %d FAILED: %v", t.Failed, t.FirstError)
	}
	return s
}

// turn connects the callers of a load, measures them for d, and checks what they wrote.
func (c *comparison) turn(ctx context.Context, l load, d time.Duration) (timing.Result, error) {
	if all := l.command.collections(); all != nil {
		return c.collectionTurn(ctx, l, all, d)
	}
	if l.command.library() != nil {
		return c.libraryTurn(ctx, l, d)
	}
	s := c.servers[l.system]
	t, err := c.drive(ctx, l, d, func(connected context.Context) ([]caller, error) {
		return connect(connected, l, l.callers(c.Callers), s, c.keys)
	})
	if err != nil {
		return t, err
	}
	if err := audit(ctx, l, s, t); err != nil {
		t.Add(timing.Totals{Failed: 1, FirstError: err})
	}
	return t, context.Cause(ctx)
}

// drive waits for idle servers, and measures the callers that connect returns. Their connections
// must close when its context ends.
func (c *comparison) drive(ctx context.Context, l load, d time.Duration, connect func(context.Context) ([]caller, error)) (timing.Result, error) {
	if err := c.settle(ctx); err != nil {
		return timing.Result{}, err
	}
	connected, disconnect := context.WithTimeout(ctx, c.WarmUp+d+answerWithin)
	defer disconnect()
	callers, err := connect(connected)
	if err != nil {
		return timing.Result{}, err
	}
	return timing.Load{
		Clients:     callers,
		Servers:     c.servers[l.system].pids,
		OnMeasuring: c.onMeasuring,
	}.For(ctx, c.WarmUp, d)
}

// audit returns an error if the accounts or the busy keys are wrong after a turn.
func audit(ctx context.Context, l load, s *servers, t timing.Result) error {
	if l.command.transfers() {
		return s.accounts.audit(ctx, s)
	}
	if !l.command.busy() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin+time.Duration(t.Acknowledged)*fillPerKey)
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
	before, err2 := timing.CPUSeconds(s.pids...)
	began := time.Now()
	err3 := sleep.ForCause(ctx, c.Duration)
	after, err4 := timing.CPUSeconds(s.pids...)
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
		before, err1 := timing.CPUSeconds(pids...)
		err2 := sleep.ForCause(ctx, sample)
		after, err3 := timing.CPUSeconds(pids...)
		if err := cmp.Or(err1, err2, err3); err != nil || after-before < quietCores*sample.Seconds() {
			return err
		}
	}
	return nil
}
