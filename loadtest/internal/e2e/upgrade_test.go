package e2e

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/mutation"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/release"
	"github.com/skshohagmiah/clusterkit/internal/short"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// nextRelease builds a kvnode that knows one more protocol version.
func nextRelease(t *testing.T) string { return editedNode(t, mutation.NextRelease) }

// editedNode builds kvnode with edits of its source.
func editedNode(t *testing.T, edits []mutation.Edit) string {
	t.Helper()
	dir := t.TempDir()
	overlay, err := mutation.OverlayOf(dir, edits)
	must(t, "overlay", err)
	binary := filepath.Join(dir, "kvnode")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay, "-o", binary, "github.com/skshohagmiah/clusterkit/cmd/kvnode").CombinedOutput()
	if err != nil {
		t.Fatalf("build kvnode with edits: %v\n%s", err, out)
	}
	return binary
}

func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	rollingUpgrade(t, program{kvnode, protocol.Latest}, program{nextRelease(t), protocol.Latest + 1})
}

func TestRollingUpgradeFromTheLastRelease(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	rollingUpgrade(t, program{release.Build(t, release.Protocol1, "cmd/kvnode"), 1}, program{kvnode, protocol.Latest})
}

// program is a kvnode, and the latest protocol version that it knows.
type program struct {
	binary   string
	protocol int
}

// rollingUpgrade upgrades three nodes, one after the other, while clients write. The first
// node also returns to the old release. No request may fail after the retries of the client,
// each write counts once, and what was stored at any step stays as it was.
func rollingUpgrade(t *testing.T, from, to program) {
	ctx := within(t, 5*time.Minute)
	old, next := from.binary, to.binary
	c := newCluster(t, 3)
	for i, n := range c.Nodes() {
		c.Install(i, old)
		must(t, "start", n.Start(ctx))
	}
	must(t, "wait", c.WaitInSync(ctx))
	cl, stored := clientOf(t, c, 0), map[string]client.Value{}
	checkAndStore := func() {
		t.Helper()
		for key, want := range stored {
			got, err := cl.Get(ctx, key)
			if err != nil || !bytes.Equal(got.Data, want.Data) || got.Version != want.Version || (got.TTL > 0) != (want.TTL > 0) {
				t.Fatalf("%s has changed: %d bytes, version %v, TTL %v, error %v", key, len(got.Data), got.Version, got.TTL, err)
			}
		}
		for i := range 16 {
			key := fmt.Sprint("key ", len(stored))
			_, err := cl.SetWith(ctx, key, bytes.Repeat([]byte(key), 1<<i), client.SetOptions{TTL: time.Duration(i%2) * time.Hour})
			must(t, "set", err)
			stored[key], err = cl.Get(ctx, key)
			must(t, "get", err)
		}
	}
	checkAndStore()
	load := startCounting(t, ctx, c)
	version := func() int {
		t.Helper()
		s, err := c.Status(ctx)
		must(t, "status", err)
		return s.Protocol
	}
	// start starts a stopped node with another program.
	start := func(i int, binary string) {
		t.Helper()
		c.Install(i, binary)
		must(t, "restart", c.Restart(ctx, i))
		must(t, "wait", c.WaitInSync(ctx))
		must(t, "write", load.progress.wait(ctx, each))
		checkAndStore()
	}
	upgrade := func(i int) {
		t.Helper()
		if got := version(); got != from.protocol {
			t.Fatalf("the cluster uses protocol version %d, although %s runs the old program", got, c.Nodes()[i].ID)
		}
		must(t, "stop", c.Stop(ctx, i))
		start(i, next)
	}
	upgrade(0)
	// After a crash, the old program has to read the log of the new one.
	must(t, "kill", c.Kill9(ctx, 0))
	start(0, old)
	upgrade(0)
	upgrade(1)
	// While the last node restarts, one with the new program becomes the leader.
	must(t, "stop", c.Stop(ctx, 2))
	start(2, old)
	upgrade(2)
	until(t, ctx, "the cluster uses the next protocol version", func() bool { return version() == to.protocol })
	must(t, "write", load.progress.wait(ctx, each))
	must(t, "kill", c.Kill9(ctx, 1))
	start(1, next)
	load.finish(ctx)
	if from.protocol == to.protocol {
		return
	}

	// The old program can neither return nor join.
	must(t, "stop", c.Stop(ctx, 0))
	c.Install(0, old)
	if err := c.Restart(ctx, 0); err == nil || !strings.Contains(err.Error(), "start the newer program") {
		t.Errorf("the old program starts with the data of the next version: %v", err)
	}
	added, err := c.Add()
	must(t, "add", err)
	c.Install(added, old)
	must(t, "start", c.Restart(ctx, added))
	must(t, "wait", c.AwaitEnd(ctx, added))
	if log := c.Nodes()[added].LogTail(); !strings.Contains(log, "start the newer program") {
		t.Errorf("the old program was not refused:\n%s", log)
	}
}
