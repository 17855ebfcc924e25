//go:build convict

package convict

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/faults/jobs"
	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
)

var (
	table = flag.String("table", "", "file to write the table of convictions to")
	keep  = flag.String("keep", "", "directory for the histories that convict")
)

const (
	// maxRounds is the number of rounds in which a wrong store must be convicted.
	// calm is the number of rounds that a correct store must pass.
	maxRounds = 12
	calm      = 4

	roundTimeout = 3 * time.Minute
	opTimeout    = 3 * time.Second
)

// suspect is a running store.
type suspect interface {
	// open connects to the store as a client.
	open(ctx context.Context) (target.Target, error)
	// redisAddrs returns the addresses for Redis clients.
	redisAddrs() []string
	// hurt injects the faults of a round while the store is under load.
	hurt(ctx context.Context, round int) error
	// heal ends the faults and waits until the store serves again.
	heal(ctx context.Context) error
	// finish adds findings that do not come from the history, for example from
	// logs.
	finish(v *check.Verdict) error
}

// charge is a store to test, with the description of its error.
type charge struct {
	what, faults string
	// right is true for a correct store.
	right bool
	// queues is true if the load is that of package jobs, instead of a history.
	queues bool
	// needs, if not nil, returns why this machine cannot run the store, or "" if
	// it can.
	needs func(context.Context) string
	start func(t *testing.T) suspect
}

// TestConvict runs each wrong store until it is convicted, and each correct
// store for a few rounds.
func TestConvict(t *testing.T) {
	var rows strings.Builder
	for _, c := range slices.Concat(nodes(), transactions(), stores(), queues()) {
		t.Run(c.what, func(t *testing.T) { rows.WriteString(c.try(t)) })
	}
	if *table == "" || t.Failed() {
		return
	}
	text := "# Wrong stores, and what finds them\n\n" +
		"Written by `make planted SUITE=processes`. Each row is a store of real processes under load and faults, round after round, each with a history that is read back and checked, until a check fails. " +
		"[rules.go](../../internal/testkit/mutation/rules.go) has the rules that are broken.\n\n" +
		"| what is wrong | faults | found | in round | after seconds |\n|---|---|---|---|---|\n" + rows.String()
	if err := os.WriteFile(*table, []byte(text), 0o644); err != nil {
		t.Error(err)
	}
}

// try runs the store and returns its row of the table.
func (c charge) try(t *testing.T) string {
	if c.needs != nil {
		if why := c.needs(t.Context()); why != "" {
			return fmt.Sprintf("| %s | %s | NOT RUN: %s | | |\n", c.what, c.faults, why)
		}
	}
	dir := t.TempDir()
	s := c.start(t)
	begun := time.Now()
	rounds := maxRounds
	if c.right {
		rounds = calm
	}
	operations := 0
	for round := 1; round <= rounds; round++ {
		v, err := c.round(t, s, round, filepath.Join(dir, fmt.Sprint("round-", round)))
		if err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		operations += v.OK + v.Failed + v.Unknown
		switch outcome := v.Outcome(); {
		case c.right && outcome != check.Passed:
			t.Fatalf("round %d of a right store: %s", round, summary(v))
		case outcome == check.Violated:
			took := time.Since(begun)
			t.Logf("round %d, %v: %s", round, took.Round(time.Second), summary(v))
			return fmt.Sprintf("| %s | %s | %s | %d | %.0f |\n", c.what, c.faults, found(v), round, took.Seconds())
		}
	}
	if !c.right {
		t.Fatalf("not convicted in %d rounds, %d operations", rounds, operations)
	}
	took := time.Since(begun)
	t.Logf("%d rounds, %d operations, %v", rounds, operations, took.Round(time.Second))
	return fmt.Sprintf("| %s | %s | nothing, in %d operations | %d | %.0f |\n", c.what, c.faults, operations, rounds, took.Seconds())
}

// round puts load on the store, injects and ends faults, and checks the
// history.
func (c charge) round(t *testing.T, s suspect, round int, dir string) (*check.Verdict, error) {
	ctx, cancel := context.WithTimeout(t.Context(), roundTimeout)
	defer cancel()
	if c.queues {
		return queueRound(ctx, s, round)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(dir, "history.jsonl"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	store, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = store.Close() }()
	recorder := history.NewRecorder(file)
	cfg := history.Defaults(store, fmt.Sprint("round-", round))
	cfg.Clients, cfg.Keys, cfg.Think, cfg.Seed = 5*len(cfg.Workloads), 4, 2*time.Millisecond, uint64(round)
	cfg.Witnesses = target.EachNode(store)
	load, err := history.New(cfg, store, recorder)
	if err != nil {
		return nil, err
	}
	loading, stop := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() { defer close(done); load.Run(loading) }()
	err = s.hurt(ctx, round)
	if err == nil {
		err = s.heal(ctx)
	}
	stop()
	<-done
	if err != nil {
		return nil, err
	}
	reading, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	unread := load.ReadBack(reading)
	if err := recorder.Close(); err != nil {
		return nil, err
	}
	ops, err := history.ReadFile(file.Name())
	if err != nil {
		return nil, err
	}
	saved := ""
	if *keep != "" {
		saved = filepath.Join(*keep, strings.ReplaceAll(t.Name(), "/", "-"), fmt.Sprint(round))
	}
	v, err := check.History(ops, check.Options{Dir: saved, Timeout: 20 * time.Second})
	if err != nil {
		return nil, err
	}
	v.AddUnread(unread)
	return v, s.finish(v)
}

func summary(v *check.Verdict) string {
	var b strings.Builder
	_, _ = v.WriteTo(&b) // writing to a strings.Builder cannot fail
	return b.String()
}

// found lists the kinds of findings with their numbers.
func found(v *check.Verdict) string {
	var parts []string
	for _, k := range []check.Kind{check.Lost, check.Duplicated, check.Stale, check.Torn, check.Unbalanced, check.Corrupt, check.Phantom, check.TwoPrimaries, check.Crashed, check.Diverged, check.NotLinearizable, jobs.Reordered, jobs.InDoubt} {
		if n := v.Counts[k]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, k))
		}
	}
	return strings.Join(parts, ", ")
}
