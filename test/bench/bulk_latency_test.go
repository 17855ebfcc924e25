//go:build bench

package bench

import (
	"fmt"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

const (
	requestRate = 1000
	// restTime is the duration of a measurement without background work.
	restTime = 8 * time.Second
	// cleanupTime is the longest measurement of a cleanup.
	cleanupTime = 20 * time.Second
)

// rateLimits are in MiB per second.
var rateLimits = []int{8, migration.DefaultBytesPerSecond / mib}

func TestLatencyDuringBackup(t *testing.T) {
	data := newDataset(1_000_000, 256)
	c := startFilled(t, localcluster.Options{Nodes: 3}, data)
	for range rounds(3) {
		rest, _ := c.p99During(c.rest)
		for _, limit := range rateLimits {
			name := fmt.Sprintf("a backup at %d MiB/s", limit)
			dir := filepath.Join(t.TempDir(), "backup")
			p99, took := c.p99During(func() { c.ctl("backup", dir, "--rate", strconv.Itoa(limit*mib)) })
			p99.report(t, name, rest)
			compare(t, "keys and values of "+name, data.Mebibytes()/took, "MiB/s", "limit", float64(limit))
		}
	}
}

// TestLatencyDuringJoin uses a new cluster for each join, so that no earlier cleanup disturbs it.
func TestLatencyDuringJoin(t *testing.T) {
	for range rounds(3) {
		for _, limit := range rateLimits {
			t.Run(fmt.Sprint(limit, "MiB"), func(t *testing.T) { measureJoin(t, limit) })
		}
	}
}

func measureJoin(t *testing.T, limit int) {
	c := startFilled(t, localcluster.Options{Nodes: 3}, newDataset(1_000_000, 256))
	old := c.Nodes()
	c.throttle(limit * mib)
	added := c.addPaused()
	rest, _ := c.p99During(c.rest)
	stored := storedMiB(old...)
	sent := c.sentMiB(old...)

	name := fmt.Sprintf("a join at %d MiB/s", limit)
	p99, took := c.p99During(func() { c.rebalance(added) })
	p99.report(t, name, rest)
	compare(t, "rate of "+name, (c.sentMiB(old...)-sent)/took, "MiB/s", "limit", float64(limit))

	// Nodes keep moved data for a while. That idle time would improve the p99.
	moved := c.movedShare(added) * stored
	c.await("the cleanup", func() bool {
		return storedMiB(old...) < stored-moved/10 || c.metric("kvstore_migration_garbage_deleted_keys_total", old...) > 0
	})
	p99, _ = c.p99During(func() {
		c.rest() // a p99 needs enough requests
		c.awaitShrink(old, stored-freedGoal*moved, cleanupTime-restTime)
	})
	p99.report(t, "the cleanup after "+name, rest)
}

// TestJoinFinishesUnderASaturatingLoad has clients that send requests as fast as the nodes respond.
func TestJoinFinishesUnderASaturatingLoad(t *testing.T) {
	data := newDataset(1_000_000, 256)
	c := startFilled(t, localcluster.Options{Nodes: 3}, data)
	added := c.addPaused()
	rest := c.underLoad(0, c.rest)
	join := c.underLoad(0, func() { c.rebalance(added) })
	throughput := func(r *workload.Result) float64 { return float64(r.All.OK) / r.Measured.Seconds() }
	record(t, "join under a saturating load", join.Measured.Seconds(), "s")
	compare(t, "throughput during that join", throughput(join), "requests/s", "before", throughput(rest))
	c.checkData(data)
}

func (c *cluster) rest() { must(c.t, "rest", sleep.For(c.ctx, restTime)) }

// tailLatency has the p99 of all requests, and the median of each second's p99, in milliseconds. A few
// stalls of a shared machine can decide the first, and hardly change the second.
type tailLatency struct{ overall, medianSecond float64 }

func (l tailLatency) report(t *testing.T, work string, rest tailLatency) {
	t.Helper()
	compare(t, "p99 during "+work, l.overall, "ms", "at rest", rest.overall)
	compare(t, "p99 of the median second during "+work, l.medianSecond, "ms", "at rest", rest.medianSecond)
}

// p99During returns the latency of requests during a step, and the seconds that the step took.
func (c *cluster) p99During(step func()) (p99 tailLatency, took float64) {
	c.t.Helper()
	result := c.underLoad(requestRate, func() { took = seconds(step) })
	var eachSecond []float64
	for _, interval := range result.Intervals {
		if interval.OK >= requestRate/2 {
			eachSecond = append(eachSecond, interval.Latency.P99.Seconds()*1000)
		}
	}
	p99.overall = result.All.Latencies.Summary().P99.Seconds() * 1000
	p99.medianSecond = p99.overall
	if len(eachSecond) > 0 {
		p99.medianSecond = timing.Median(eachSecond)
	}
	return p99, took
}

// underLoad sends reads and writes during a step, and fails the test if a write is lost. A rate of 0 is unlimited.
func (c *cluster) underLoad(rate float64, step func()) *workload.Result {
	c.t.Helper()
	return underCheckedLoad(c.t, c.ctx, checkedLoad(rate), harness.TargetOf(c.t, c.Cluster), step)
}
