package e2e

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// TestRollingUpgrade upgrades to a kvnode that knows one more protocol version.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	next := programs{gobuild.Program(t, "cmd/kvnode", mutation.NextRelease...), kvctl, protocol.Latest + 1}
	rollingUpgrade(t, todaysPrograms(), next, gobuild.Program(t, testdata+"counters"))
}

// upgradeSteps are the restarts of a rolling upgrade of three nodes.
var upgradeSteps = []struct {
	node     int
	signal   syscall.Signal
	upgraded bool // whether the node returns with the new program
}{
	{0, syscall.SIGTERM, true},
	{1, syscall.SIGTERM, true},
	// While the last old node restarts, one with the new program becomes the leader.
	{2, syscall.SIGTERM, false},
	// After a crash, the old program has to read the log of the new one.
	{0, syscall.SIGKILL, false},
	{0, syscall.SIGTERM, true},
	{2, syscall.SIGTERM, true},
}

// rollingUpgrade takes three nodes through upgradeSteps while counters, a build of
// testdata/counters, and transactions use them. What was stored at any step stays as it was.
func rollingUpgrade(t *testing.T, from, to programs, counters string) {
	c := startDeployment(t, from)
	ctx, old := c.ctx, from.kvnode
	load := c.startLoad(counters, 30*time.Second)
	restart := func(i int, signal syscall.Signal, binary string) {
		t.Helper()
		t.Logf("%s is %v, and returns as %s", c.Nodes()[i].ID, signal, binary)
		end := c.Stop
		if signal == syscall.SIGKILL {
			end = c.Kill9
		}
		must(t, "stop", end(ctx, i))
		// The node misses some writes. The client also settles on another node, which matters
		// because release 0.1.0 refuses valid tokens while it starts.
		load.check()
		c.Install(i, binary)
		must(t, "restart", c.Restart(ctx, i))
		c.settle()
		load.check()
		c.check()
		c.checkRedis()
	}
	for _, step := range upgradeSteps {
		if got := c.status().Protocol; got != from.protocol {
			t.Fatalf("the cluster uses protocol version %d, although a node runs the old program", got)
		}
		if from.protocol < protocol.MinInSyncChanges {
			c.checkMinInSyncIsFixed()
		}
		binary := old
		if step.upgraded {
			binary = to.kvnode
		}
		restart(step.node, step.signal, binary)
	}
	c.awaitProtocol(to.protocol)
	c.kvctl = to.kvctl
	for _, copies := range []int{3, 2} {
		c.ctl("cluster", "set", "--yes", "--min-in-sync", strconv.Itoa(copies))
		await.True(t, "the new min-in-sync", func() bool { return c.status().MinInSync == copies })
	}
	c.kvctl = from.kvctl
	load.check()
	restart(1, syscall.SIGKILL, to.kvnode)
	load.finish()
	if from.protocol == to.protocol {
		return
	}

	// The old program can neither return nor join.
	must(t, "stop", c.Stop(ctx, 0))
	c.Install(0, old)
	refusal := regexp.MustCompile("start the newer program|use a matching version") // the second is that of 0.1.0
	if err := c.Restart(ctx, 0); err == nil || !refusal.MatchString(err.Error()) {
		t.Errorf("the old program starts with the data of the next version: %v", err)
	}
	added, err := c.Add()
	must(t, "add", err)
	c.Install(added, old)
	if err := c.Restart(ctx, added); err != nil && !refusal.MatchString(err.Error()) { // it may end before its first probe
		t.Fatalf("start: %v", err)
	}
	must(t, "wait", c.AwaitEnd(ctx, added))
	if log := c.Nodes()[added].LogTail(); !strings.Contains(log, "start the newer program") {
		t.Errorf("the old program was not refused:\n%s", log)
	}
}

// checkMinInSyncIsFixed checks that no node accepts the command that would stop the old ones.
func (d *deployment) checkMinInSyncIsFixed() {
	d.t.Helper()
	for _, n := range d.Nodes() {
		got, answer := harness.CallerOf(d.t, n, identity.Login{JoinToken: d.tokens.join}).Do(http.MethodPut, "/cluster/min-in-sync", `{"min_in_sync":1}`)
		if got != http.StatusNotFound && (got != http.StatusConflict || !strings.Contains(answer, "upgrade")) {
			d.t.Fatalf("%s answers %d %s", n.ID, got, answer)
		}
	}
}
