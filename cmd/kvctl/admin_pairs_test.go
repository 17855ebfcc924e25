package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The commands that can overlap. SOURCE has a replica of partition-0, and TARGET has none.
const (
	drainNode         = "node drain node-5"
	undrainNode       = "node undrain node-5"
	decommissionNode  = "node decommission node-5"
	decommissionOther = "node decommission node-4"
	removeNode        = "node remove node-5"
	raiseWeight       = "node weight node-5 3"
	resetWeight       = "node weight node-5 1"
	raiseFactor       = "cluster set --replication-factor 3 --min-in-sync 3"
	resetFactor       = "cluster set --replication-factor 2 --min-in-sync 1 --yes"
	moveReplica       = "partition move partition-0 --from SOURCE --to TARGET"
	moveBack          = "partition move partition-0 --from TARGET --to SOURCE"
	rebalanceNow      = "partition rebalance"
	pauseMoves        = "migration pause"
	resumeMoves       = "migration resume"
	cancelMoves       = "migration cancel"
	watchMoves        = "migration watch"
	awaitBalance      = "cluster wait --for balanced --timeout 1m"
)

var (
	// changingCommands have an effect on a balanced cluster. The dependentCommands have one only after them.
	changingCommands  = []string{drainNode, decommissionNode, decommissionOther, raiseWeight, raiseFactor, moveReplica, pauseMoves, cancelMoves}
	dependentCommands = []string{undrainNode, removeNode, resetWeight, resetFactor, moveBack, rebalanceNow, resumeMoves, watchMoves, awaitBalance}
)

func TestEveryPairOfAdministrativeCommands(t *testing.T) {
	firsts := changingCommands
	seconds := slices.Concat(changingCommands, dependentCommands)
	if testing.Short() {
		firsts = []string{drainNode, decommissionNode}
		seconds = []string{undrainNode}
	}
	for _, first := range firsts {
		for _, second := range seconds {
			runInBubble(t, first+", "+second, func(t *testing.T) { checkOverlap(t, first, second) })
		}
	}
}

func TestLongerOverlapsOfAdministrativeCommands(t *testing.T) {
	need.Time(t)
	for name, commands := range map[string][]string{
		"an undrain during a pause":  {drainNode, pauseMoves, undrainNode},
		"an undrain ends all waits":  {decommissionNode, decommissionNode, watchMoves, awaitBalance, undrainNode},
		"the wrong node was drained": {drainNode, decommissionOther, undrainNode},
		"a cancel during two waits":  {drainNode, watchMoves, awaitBalance, cancelMoves},
	} {
		runInBubble(t, name, func(t *testing.T) { checkOverlap(t, commands...) })
	}
}

func TestADecommissionNamesThePauseThatBlocksIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := libraryOperator(t, clusterWithGate(t, func(context.Context) {}), "")
		o.says(pauseMoves)
		o.says("status", "rebalancing is paused", "kvctl migration resume")
		o.refused("kvctl migration resume", "node", "decommission", "node-5", "--wait", "7s")
	})
}

func TestACommandThatStopsWaitingSaysWhatContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		o := libraryOperator(t, clusterWithGate(t, func(ctx context.Context) {
			if hangs.Load() {
				<-ctx.Done()
			}
		}), "")
		hangs.Store(true)
		for _, tc := range []struct {
			command     string
			signalAfter time.Duration
			code        int
			want        string
		}{
			{decommissionNode, time.Second, session.ExitInterrupted, "continues to drain"}, // before the first response
			{decommissionNode, time.Minute, session.ExitInterrupted, "kvctl node undrain node-5"},
			{decommissionNode + " --wait 1s", time.Minute, session.ExitUnavailable, "continues to drain"},
			{watchMoves, time.Second, session.ExitInterrupted, "rebalancing continues"},
			{awaitBalance, time.Second, session.ExitInterrupted, "rebalancing continues"},
		} {
			ctx, signal := context.WithCancel(t.Context())
			timer := time.AfterFunc(tc.signalAfter, signal)
			got := o.try(ctx, "", strings.Fields(tc.command)...)
			timer.Stop()
			signal()
			if got.code != tc.code || !strings.Contains(got.stderr, tc.want) || strings.Contains(got.stderr, "Check that the nodes") {
				t.Errorf("%s: %+v, want exit code %d and %q", tc.command, got, tc.code, tc.want)
			}
		}
	})
}

// clusterWithGate returns five balanced nodes. Each copy of a partition calls gate first.
func clusterWithGate(t *testing.T, gate func(context.Context)) *clustertest.Cluster {
	storage := fixedItems(0)
	storage.Read = func(ctx context.Context, _, _ string, _ int, _ func(clusterkit.Item) bool) error {
		gate(ctx)
		return ctx.Err()
	}
	c := clustertest.New(t, clustertest.Config{
		Nodes:   5,
		Cluster: clusterkit.Config{PartitionCount: 10, ReplicationFactor: 2},
		Prepare: func(ck *clusterkit.ClusterKit) { ck.CopyPartitions(storage) },
	})
	libraryOperator(t, c, "").says(awaitBalance)
	return c
}

// checkOverlap starts each command in its own terminal, two seconds apart, while no copy can finish. Then
// it ends any pause and lets the copies finish. The cluster must reach the state that the commands
// describe together, with no more copies than the direct way needs.
func checkOverlap(t *testing.T, commands ...string) {
	var holding atomic.Bool
	released := make(chan struct{})
	c := clusterWithGate(t, func(ctx context.Context) {
		if holding.Load() {
			select {
			case <-released:
			case <-ctx.Done():
			}
		}
	})
	o := libraryOperator(t, c, "")
	before := c.Map()
	want := intentOf(commands)
	direct, err := c.Node("node-1").DryRun(want.Changes)
	must(t, "dry run", err)

	holding.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var terminals sync.WaitGroup
	var started int // the copies that began before the last command
	for i, command := range commands {
		started = newReplicas(before, c.Map())
		terminals.Go(func() {
			got := o.try(ctx, "", argumentsOf(command, before)...)
			checkResult(t, c, command, commands[i+1:], got)
		})
		<-time.After(2 * time.Second)
	}
	if c.Map().Paused {
		o.says(resumeMoves)
		<-time.After(time.Second)
	}
	close(released)
	terminals.Wait()
	o.says(awaitBalance)

	after := c.Map()
	want.check(t, after)
	limit := direct.Copies + want.manualMoves
	if want.ReplicationFactor == 3 {
		limit += started // the planner keeps these, because they end the under-replication soonest
	}
	if got := newReplicas(before, after); got > limit {
		t.Errorf("%d replicas were copied, but %d are enough", got, limit)
	}
	if left, _ := c.Node("node-1").DryRun(clusterkit.Changes{}); left.Copies > want.manualMoves {
		t.Errorf("%d more replicas have to move", left.Copies)
	}
}

// argumentsOf fills in SOURCE and TARGET. It chooses nodes that no other command changes, if it can.
func argumentsOf(command string, m *clusterkit.Map) []string {
	planned := m.Partitions[0].Desired
	target := slices.IndexFunc(m.Nodes, func(n clusterkit.Node) bool { return !slices.Contains(planned, n.ID) })
	return strings.Fields(strings.NewReplacer("SOURCE", slices.Min(planned), "TARGET", m.Nodes[target].ID).Replace(command))
}

// checkResult checks a command at the moment when it ends. later are the commands that start after it.
func checkResult(t *testing.T, c *clustertest.Cluster, command string, later []string, got result) {
	succeeded := got.code == session.ExitOK
	correct := succeeded
	switch {
	case command == removeNode:
		correct = !succeeded && strings.Contains(got.stderr, "still holds")
	case command == decommissionNode && slices.Contains(later, undrainNode):
		correct = !succeeded && strings.Contains(got.stderr, "was undrained")
	case command == moveReplica, command == moveBack: // an earlier command may have planned other nodes
		correct = succeeded || strings.Contains(got.stderr, "copy of partition-0") || strings.Contains(got.stderr, "is drained")
	case command == watchMoves && slices.Contains(later, cancelMoves):
		correct = succeeded && strings.Contains(got.stderr, "after kvctl migration resume")
	case command == watchMoves, command == awaitBalance:
		correct = succeeded && len(c.Map().Moves()) == 0
	}
	if !correct {
		t.Errorf("kvctl %s: %+v", command, got)
	}
}

// intent is the state that a sequence of commands asks for.
type intent struct {
	clusterkit.Changes
	removed     []string
	manualMoves int
}

func intentOf(commands []string) intent {
	want := intent{Changes: clusterkit.Changes{ReplicationFactor: 2, Weights: map[string]int{"node-5": 1}}}
	isNode5 := func(id string) bool { return id == "node-5" }
	for i, command := range commands {
		switch command {
		case drainNode:
			want.Drain = append(want.Drain, "node-5")
		case decommissionNode, decommissionOther:
			id := strings.Fields(command)[2]
			want.Drain = append(want.Drain, id)
			want.removed = append(want.removed, id)
		case undrainNode:
			want.Drain = slices.DeleteFunc(want.Drain, isNode5)
			want.removed = slices.DeleteFunc(want.removed, isNode5)
		case raiseWeight:
			want.Weights["node-5"] = 3
		case resetWeight:
			want.Weights["node-5"] = 1
		case raiseFactor:
			want.ReplicationFactor = 3
		case resetFactor:
			want.ReplicationFactor = 2
		case moveReplica, moveBack:
			want.manualMoves = 1
			if command == moveBack && commands[i-1] == moveReplica {
				want.manualMoves = 0
			}
		case rebalanceNow, cancelMoves:
			want.manualMoves = 0
		}
	}
	return want
}

func (want intent) check(t *testing.T, m *clusterkit.Map) {
	for _, id := range []string{"node-4", "node-5"} {
		n := m.Node(id)
		if (n == nil) != slices.Contains(want.removed, id) || n != nil && n.Draining != slices.Contains(want.Drain, id) {
			t.Errorf("%s is %+v, want %+v", id, n, want)
		}
	}
	isDrained := func(member clusterkit.Member) bool { return slices.Contains(want.Drain, member.Node) }
	for _, p := range m.Partitions {
		if len(p.InSync) != want.ReplicationFactor || slices.ContainsFunc(p.Members, isDrained) {
			t.Errorf("%s is on %v, want %+v", p.ID, clustertest.Nodes(p.Members), want)
		}
	}
	if m.Config.PendingMinInSync != 0 {
		t.Errorf("min-in-sync is still pending: %+v", m.Config)
	}
}

func newReplicas(before, after *clusterkit.Map) (count int) {
	for i, p := range after.Partitions {
		for _, member := range p.Members {
			if !before.Partitions[i].IsMember(member) {
				count++
			}
		}
	}
	return count
}
