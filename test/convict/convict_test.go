//go:build convict

package convict

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

var table = flag.String("table", "", "file to write the table of convictions to")

const (
	// maxRounds is the number of rounds in which a wrong store must be convicted.
	maxRounds = 12
	// calmRounds is the number of rounds that a correct store must pass.
	calmRounds   = 4
	roundTimeout = 3 * time.Minute
)

// trial runs one round of load and faults, and returns the results of the checks.
type trial func(t *testing.T, round int) *check.Verdict

// charge is a store to test, with the description of its error.
type charge struct {
	what, faults string
	// want is the kind of finding that must appear. It is "" for a correct store.
	want  check.Kind
	start func(*testing.T) trial
}

var charges = []charge{
	{"nothing: one Redis server", "none", "", redisHistory(1, spareRedis)},
	{"one Redis server with snapshots, and no log", "kill it, start it again at once", check.Lost, redisHistory(1, restartRedis)},
	{"Redis Cluster with 3 primaries and 3 replicas", "kill a primary, start it again at once", check.Lost, redisHistory(redisNodes, restartRedis)},
	{"the same Redis Cluster", "pause a primary until its replica has taken over", check.Stale, redisHistory(redisNodes, pauseRedis)},
	{"nothing: queues on one Redis server", "none", "", redisQueues(spareRedis)},
	{"queues on one Redis server with snapshots, and no log", "kill it, start it again at once", check.Lost, redisQueues(restartRedis)},
	{"reads need neither lease nor confirmation", "cut a node off, by the network", check.Stale, brokenNodes("read-without-lease")},
	{"entries of a deposed primary are accepted", "cut a node off, by the network", check.Diverged, brokenNodes("accept-lower-epochs")},
}

func redisHistory(nodes int, act redisAct) func(*testing.T) trial {
	return func(t *testing.T) trial { return startRedis(t, nodes, act).historyRound }
}

func redisQueues(act redisAct) func(*testing.T) trial {
	return func(t *testing.T) trial { return startRedis(t, 1, act).queueRound }
}

const tableHead = "# Wrong stores, and what finds them\n\n" +
	"Written by `make planted SUITE=processes`. Each row is a store of real processes under load and faults, round after round, until a check fails. " +
	"Redis has its default persistence and replication. [rules.go](../kit/mutation/rules.go) has the rules that are broken in kvnode. " +
	"The [simulator](../../kvstore/internal/test/sim/PLANTED.md) and the [virtual campaigns](../virtual/CONVICTED.md) find all other planted bugs.\n\n" +
	"| what is wrong | faults | found | in round |\n|---|---|---|---|\n"

func TestConvict(t *testing.T) {
	var rows strings.Builder
	for _, c := range charges {
		t.Run(c.what, func(t *testing.T) {
			v, round := c.try(t)
			row := fmt.Sprintf("| %s | %s | %s | %d |\n", c.what, c.faults, found(v), round)
			t.Log(row)
			rows.WriteString(row)
		})
	}
	if *table != "" && !t.Failed() {
		must(t, "write the table", os.WriteFile(*table, []byte(tableHead+rows.String()), 0o644))
	}
}

// try runs a wrong store until it is convicted, and a correct one for a few rounds.
func (c charge) try(t *testing.T) (v *check.Verdict, round int) {
	run := c.start(t)
	if c.want == "" {
		for round = 1; round <= calmRounds; round++ {
			if v = run(t, round); v.Outcome() != check.Passed {
				t.Fatalf("round %d of a correct store has the verdict %q: %v", round, v.Outcome(), v.Findings)
			}
		}
		return v, calmRounds
	}
	for round = 1; round <= maxRounds; round++ {
		if v = run(t, round); v.Counts[c.want] > 0 {
			return v, round
		}
		t.Logf("round %d has found %s", round, found(v))
	}
	t.Fatalf("%d rounds have found nothing that is %s", maxRounds, c.want)
	return nil, 0
}

// found lists the kinds of findings with their numbers.
func found(v *check.Verdict) string {
	if len(v.Findings) == 0 {
		return "nothing"
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(v.Counts)) {
		parts = append(parts, fmt.Sprintf("%d %s", v.Counts[kind], kind))
	}
	return strings.Join(parts, ", ")
}

func must(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
