//go:build compat

package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// No test of an upgrade cuts the power, so none needs to wait for a disk.
func init() { harness.NodesDir = testdisk.TempDir }

// programs are the paths of a release's binaries.
type programs struct{ kvnode, kvctl string }

// lastRelease returns the programs of the only release that runs beside this tree. It may have to
// build them, so a test calls it before its timeouts begin.
func lastRelease(t *testing.T) programs {
	t.Helper()
	return programs{release.Build(t, "cmd/kvnode"), release.Build(t, "cmd/kvctl")}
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

// TestCompatRollingUpgrade takes three nodes through upgradeSteps while a client of the last release
// and transactions use them. What was stored at any step stays as it was.
func TestCompatRollingUpgrade(t *testing.T) {
	t.Parallel()
	old := lastRelease(t)
	counters := release.BuildAgainst(t, "testdata/counters/main.go")
	d := startDeployment(t, old)
	load := d.startLoad(counters)
	restart := func(i int, signal syscall.Signal, binary string) {
		t.Helper()
		t.Logf("%s is %v, and returns as %s", d.Nodes()[i].ID, signal, binary)
		end := d.Stop
		if signal == syscall.SIGKILL {
			end = d.Kill9
		}
		must(t, "stop", end(d.ctx, i))
		load.check() // the node misses some writes
		d.Install(i, binary)
		must(t, "restart", d.Restart(d.ctx, i))
		d.settle()
		load.check()
		d.check()
	}
	for _, step := range upgradeSteps {
		if got := d.status().Protocol; got != release.Last().Protocol {
			t.Fatalf("the cluster uses protocol version %d, although a node runs the old program", got)
		}
		binary := old.kvnode
		if step.upgraded {
			binary = kvnode
		}
		restart(step.node, step.signal, binary)
	}
	await.True(t, "the latest protocol version", func() bool { return d.status().Protocol == protocol.Latest })
	restart(1, syscall.SIGKILL, kvnode)
	load.finish()
	if release.Last().Protocol < protocol.Latest {
		d.checkRejected(old.kvnode)
	}
}

// checkRejected checks that an old program can neither return nor join.
func (d *deployment) checkRejected(old string) {
	d.t.Helper()
	const fix = "start the newer program"
	must(d.t, "stop", d.Stop(d.ctx, 0))
	added, err := d.Add()
	must(d.t, "add", err)
	for _, i := range []int{0, added} {
		d.Install(i, old)
		_ = d.Restart(d.ctx, i) // the node exits before or after it responds
		must(d.t, "wait for the exit", d.AwaitEnd(d.ctx, i))
		if log := d.Nodes()[i].LogTail(); !strings.Contains(lastLine(log), fix) {
			d.t.Errorf("the old program has not exited with %q:\n%s", fix, log)
		}
	}
}
