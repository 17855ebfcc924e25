package diskspace

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

// oneNode is a node with a disk, and the map to which it reports.
type oneNode struct {
	m         topology.Map
	reporter  *Reporter
	reports   int
	free      int64
	footprint Footprint
}

func newOneNode(free int64) *oneNode {
	n := &oneNode{m: topology.Map{Nodes: []topology.Node{{ID: "a"}}}, free: free}
	n.restart()
	return n
}

func (n *oneNode) restart() {
	measure := func() (int64, Footprint, bool) { return n.free, n.footprint, true }
	n.reporter = &Reporter{Self: "a", Cluster: n, Measure: measure, Logger: slog.New(slog.DiscardHandler)}
}

func (n *oneNode) Map() *topology.Map { return &n.m }
func (*oneNode) HoldsLease() bool     { return true }

func (n *oneNode) ReportDiskUsage(_ context.Context, usage topology.DiskUsage) error {
	n.m.Disks = map[string]topology.DiskUsage{"a": usage}
	n.reports++
	return nil
}

// runFor runs the reporter, and returns the last report.
func (n *oneNode) runFor(t *testing.T, d time.Duration) topology.DiskUsage {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d+usageInterval/2)
	defer cancel()
	n.reporter.Run(ctx)
	return n.m.Disks["a"]
}

func TestNodeReportsOnlyWhatMatters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newOneNode(100 * gib)
		for _, step := range []struct {
			what    string
			change  func()
			reports int
		}{
			{"an almost empty node", func() {}, 0},
			{"much data", func() { n.footprint.Replicas = map[int]int64{0: gib} }, 1},
			{"a small change of much space", func() { n.free += gib }, 1},
			{"a small change of a replica", func() { n.footprint.Replicas = map[int]int64{0: gib + 20*mib} }, 1},
			{"a new replica", func() { n.footprint.Replicas = map[int]int64{0: gib, 1: 20 * mib} }, 2},
			{"a restart", n.restart, 2},
		} {
			step.change()
			n.runFor(t, time.Minute)
			if n.reports != step.reports {
				t.Fatalf("%d reports after %s, want %d", n.reports, step.what, step.reports)
			}
		}
	})
}

func TestGrowthShowsAtOnceAndOtherLossesLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newOneNode(gib)
		n.footprint.Replicas = map[int]int64{0: 100 * mib}
		n.runFor(t, time.Minute)

		n.free = 500 * mib
		if u := n.runFor(t, lossDelay/2); u.Free != gib || u.Steady != n.free {
			t.Errorf("during a brief loss: %+v", u)
		}
		n.free = gib
		n.runFor(t, time.Minute)

		n.free = 500 * mib
		n.footprint.Replicas = map[int]int64{0: 624 * mib}
		if u := n.runFor(t, usageInterval); u.Free != n.free {
			t.Errorf("after growth: %+v", u)
		}

		n.footprint = Footprint{Reclaimable: 624 * mib}
		if u := n.runFor(t, time.Minute); u.Free != 1124*mib || u.Steady != n.free {
			t.Errorf("before the released replica is reclaimed: %+v", u)
		}
	})
}

func TestProbationSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newOneNode(500 * mib)
		n.runFor(t, time.Minute)
		n.free = 2 * gib
		n.restart()
		if u := n.runFor(t, minProbation/2); u.Free != n.free || u.Steady >= u.Ample {
			t.Errorf("during the probation: %+v", u)
		}
		if u := n.runFor(t, minProbation); u.Steady != n.free {
			t.Errorf("after the probation: %+v", u)
		}
	})
}

// Another program fills the disk for one minute in every five.
func TestDiskThatKeepsFillingStopsTakingReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newOneNode(0)
		returns := 0
		for range 12 {
			n.free = 500 * mib
			n.runFor(t, time.Minute)
			n.free = 2 * gib
			if u := n.runFor(t, 4*time.Minute); u.Steady >= u.Ample {
				returns++
			}
		}
		if returns == 0 || returns > 4 {
			t.Errorf("the replicas return %d times", returns)
		}
		if u := n.runFor(t, maxProbation); u.Steady != n.free {
			t.Errorf("after the last probation: %+v", u)
		}
	})
}
