//go:build compat

package e2e

import (
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestCompatNextProtocol builds the programs of the next protocol version by the recipe of
// package protocol. They must open the data of every release, also of those that they cannot
// run beside.
func TestCompatNextProtocol(t *testing.T) {
	t.Parallel()
	build := func(program string) string { return gobuild.Program(t, program, mutation.NextRelease...) }
	next := programs{build("cmd/kvnode"), build("cmd/kvctl"), protocol.Latest + 1}
	cache, bank := build("examples/cache"), build("examples/bank")

	for _, tc := range []struct {
		name  string
		since int // the first protocol version with such data
		test  func(*testing.T, release.Release)
	}{
		{"a node is down", 0, func(t *testing.T, r release.Release) { upgradeWithoutANode(t, r, next) }},
		{"under load", 1, func(t *testing.T, r release.Release) { upgradeAfterFullStop(t, r, fullStops["SIGKILL"], next) }},
		{"backup", 1, func(t *testing.T, r release.Release) { restoreBackupOf(t, r, next) }},
		{"replicated", 1, func(t *testing.T, r release.Release) { upgradeStoppedCaches(t, r, syscall.SIGKILL, cache) }},
		{"intents", protocol.Transactions, func(t *testing.T, r release.Release) { upgradeWithIntents(t, r, next.kvnode) }},
		{"staged writes", protocol.LargeRequests, func(t *testing.T, r release.Release) { upgradeWithStagedWrites(t, r, next.kvnode) }},
		{"objects", objectsSince, func(t *testing.T, r release.Release) { upgradeStoppedBank(t, r, bank) }},
	} {
		t.Run(tc.name, func(t *testing.T) { eachRelease(t, tc.since, tc.test) })
	}
	t.Run("beside older nodes", func(t *testing.T) {
		eachPeerWithout(t, protocol.Latest, func(t *testing.T, r release.Release) { refuseRollingUpgrade(t, r, next) })
	})
}

func (o *oldCluster) protocol() int {
	o.t.Helper()
	s, err := o.Status(o.ctx)
	must(o.t, "status", err)
	return s.Protocol
}

func (o *oldCluster) killRunning() {
	o.t.Helper()
	for i, n := range o.Nodes() {
		if n.Running() {
			must(o.t, "kill", o.Kill9(o.ctx, i))
		}
	}
}

// upgradeWithoutANode kills all nodes of a release, and starts all but one with the next program.
// They must serve requests. The last node returns later, and a new one joins.
func upgradeWithoutANode(t *testing.T, r release.Release, next programs) {
	o := startFilled(t, harness.NewCluster(t, 3, "PARTITION_COUNT=4"), release.Build(t, r.Commit, "cmd/kvnode"))
	if r.Protocol == 0 {
		// After a conversion, partitions wait 30 seconds for a copy that was in sync.
		must(t, "stop", o.Stop(o.ctx, 2))
		o.grow()
	}
	o.killRunning()
	must(t, "start", o.start(0, next.kvnode))
	must(t, "start", o.start(1, next.kvnode))
	o.grow()
	o.data.check(t, o.ctx, harness.ClientOf(t, o.Cluster, 0))
	switch {
	case r.Protocol == protocol.Latest:
		// The next program can run beside this release, so the cluster keeps its protocol for the last node.
		o.startAll(o.old)
		must(t, "stop", o.Stop(o.ctx, 2))
	case r.Protocol > 0:
		// The Raft log or the leader's answer ends the node, whichever comes first.
		o.refuses(2, o.old, "upgrade this node", "start the newer program")
	}

	o.startAll(next.kvnode)
	await.True(t, "the next protocol version", func() bool { return o.protocol() == next.protocol })
	_, err := o.Add()
	must(t, "add", err)
	o.startAll(next.kvnode)
	o.check()
	must(t, "kill", o.KillAll(o.ctx))
	o.startAll(next.kvnode)
	o.check()
}

// refuseRollingUpgrade starts the next program beside nodes that are too old for it. It
// must end, and leave the cluster and its own directory fit for the old program.
func refuseRollingUpgrade(t *testing.T, r release.Release, next programs) {
	const reason = "upgrade all nodes to a release in between"
	o := startFilled(t, harness.NewCluster(t, 3, "PARTITION_COUNT=4"), release.Build(t, r.Commit, "cmd/kvnode"))
	must(t, "stop", o.Stop(o.ctx, 0))
	o.refuses(0, next.kvnode, reason)
	o.startAll(o.old)

	// The old node misses entries of the Raft log, so the new program becomes the leader.
	must(t, "stop", o.Stop(o.ctx, 1))
	harness.Ctl(t, o.ctx, o.Cluster, "node", "weight", o.Nodes()[2].ID, "2")
	o.killRunning()
	must(t, "start", o.start(1, o.old))
	o.refuses(0, next.kvnode, reason)
	if o.logged("other nodes run an older program") == 0 {
		t.Error("the next program has not led the cluster")
	}

	o.startAll(o.old)
	o.data.check(t, o.ctx, harness.ClientOf(t, o.Cluster, 0))
	if got := o.protocol(); got != r.Protocol {
		t.Errorf("the cluster uses protocol version %d, want %d", got, r.Protocol)
	}
}
