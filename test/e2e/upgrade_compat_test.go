//go:build compat

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/internal/testkit/testdisk"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// No test of an upgrade cuts the power, so none needs to wait for a disk.
func init() { harness.NodesDir = testdisk.TempDir }

// eachRelease runs a parallel subtest for each release since a protocol version.
func eachRelease(t *testing.T, since int, test func(*testing.T, release.Release)) {
	releases := release.Since(since)
	if len(releases) == 0 {
		t.Fatalf("no release knows protocol version %d: add the last release to release.All", since)
	}
	inParallel(t, releases, test)
}

// eachPeerWithout runs a parallel subtest for each release that can run beside this tree, and
// lacks the features of a protocol version.
func eachPeerWithout(t *testing.T, version int, test func(*testing.T, release.Release)) {
	var releases []release.Release
	for _, r := range release.Since(protocol.OldestPeer) {
		if r.Protocol < version {
			releases = append(releases, r)
		}
	}
	if len(releases) == 0 {
		t.Fatalf("all peers know protocol version %d: delete this test, and the code for older peers", version)
	}
	inParallel(t, releases, test)
}

func inParallel(t *testing.T, releases []release.Release, test func(*testing.T, release.Release)) {
	t.Parallel()
	for _, r := range releases {
		t.Run(r.Number, func(t *testing.T) {
			t.Parallel()
			programsOf(t, r) // before the timeouts of the test begin
			test(t, r)
		})
	}
}

func programsOf(t *testing.T, r release.Release) programs {
	t.Helper()
	return programs{release.Build(t, r.Commit, "cmd/kvnode"), release.Build(t, r.Commit, "cmd/kvctl"), r.Protocol}
}

const countersSource = "testdata/counters/main.go"

func TestCompatRollingUpgrade(t *testing.T) {
	eachRelease(t, protocol.OldestPeer, func(t *testing.T, r release.Release) {
		rollingUpgrade(t, programsOf(t, r), todaysPrograms(), release.BuildAgainst(t, r.Commit, countersSource))
	})
}

// awaitRaftSnapshots waits until every node has a Raft snapshot that includes users.
func (d *deployment) awaitRaftSnapshots() {
	d.t.Helper()
	for _, n := range d.Nodes() {
		await.True(d.t, "a Raft snapshot of "+n.ID, func() bool {
			files, err := filepath.Glob(filepath.Join(n.DataDir, "raft", "snapshots", "*[0-9]", "state.bin"))
			must(d.t, "list the snapshots", err)
			return slices.ContainsFunc(files, func(file string) bool {
				state, err := os.ReadFile(file)
				return err == nil && bytes.Contains(state, []byte("reader"))
			})
		})
	}
}

// TestCompatFullStop stops all nodes under load, so no old node can repair what today's
// program fails to read.
func TestCompatFullStop(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r release.Release) {
		for name, stop := range fullStops {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				upgradeAfterFullStop(t, r, stop, todaysPrograms())
			})
		}
	})
}

// upgradeAfterFullStop stops a cluster of a release under load, and starts other programs on
// its data.
func upgradeAfterFullStop(t *testing.T, r release.Release, stop fullStop, to programs) {
	old := programsOf(t, r)
	edited := old
	edited.kvnode = release.EditedNode(t, r.Commit)
	counters := release.BuildAgainst(t, r.Commit, countersSource)
	d := startDeployment(t, edited)
	start := func(binary string) {
		for i := range d.Nodes() {
			d.Install(i, binary)
			must(t, "restart", d.Restart(d.ctx, i))
		}
		d.settle()
	}
	d.awaitRaftSnapshots()
	// A clean stop moves the first keys into tables. Later ones may be only in the log.
	must(t, "stop", d.StopAll(d.ctx))
	start(old.kvnode)
	load := d.startLoad(counters, time.Hour)
	d.grow()
	must(t, "stop", stop(d.Cluster, d.ctx))
	start(to.kvnode)
	d.awaitProtocol(to.protocol)
	d.check()
	load.check()
	load.finish()
}

// TestCompatPartitionsMoveBetweenReleases moves the only copy of each partition to a node of
// today that has just joined, and back.
func TestCompatPartitionsMoveBetweenReleases(t *testing.T) {
	eachRelease(t, protocol.OldestPeer, func(t *testing.T, r release.Release) {
		c, data := harness.NewCluster(t, 1, "PARTITION_COUNT=2"), dataset{}
		c.Install(0, release.Build(t, r.Commit, "cmd/kvnode"))
		ctx := harness.Within(t, 2*time.Minute)
		must(t, "start", c.Restart(ctx, 0))
		must(t, "wait", c.WaitInSync(ctx))
		cl := harness.ClientOf(t, c, 0)
		data.grow(t, ctx, cl)
		if r.Protocol >= protocol.LargeRequests {
			data.addLarge(t, ctx, cl, 16<<20)
		}
		var collections []*collectionSet
		if r.Protocol >= protocol.Collections {
			collections = []*collectionSet{{database: 0}, {database: 3}}
		}
		for _, set := range collections {
			set.grow(t, ctx, cl)
		}
		added, err := c.Add()
		must(t, "add", err)
		must(t, "start", c.Restart(ctx, added))
		must(t, "wait", c.WaitInSync(ctx))
		for _, n := range c.Nodes() {
			harness.Ctl(t, ctx, c, "node", "drain", n.ID)
			await.True(t, n.ID+" to be empty", func() bool {
				s, err := c.Status(ctx)
				return err == nil && len(copiesOf(s)[n.ID]) == 0
			})
			data.grow(t, ctx, cl)
			data.check(t, ctx, cl)
			for _, set := range collections {
				set.grow(t, ctx, cl)
				set.check(t, ctx, cl)
			}
			harness.Ctl(t, ctx, c, "node", "undrain", n.ID)
		}
	})
}

func TestCompatBackupIsRestored(t *testing.T) {
	eachRelease(t, 1, func(t *testing.T, r release.Release) { restoreBackupOf(t, r, todaysPrograms()) })
}

// restoreBackupOf makes a backup with the programs of a release, and restores it with others.
func restoreBackupOf(t *testing.T, r release.Release, to programs) {
	old, dir := startDeployment(t, programsOf(t, r)), t.TempDir()
	began := time.Now()
	old.ctl("backup", dir)
	old.Close()
	c := harness.NewCluster(t, 1, "PARTITION_COUNT=3")
	c.Install(0, to.kvnode)
	must(t, "start", c.Restart(old.ctx, 0))
	must(t, "wait", c.WaitInSync(old.ctx))
	restored := &deployment{Cluster: c, t: t, ctx: old.ctx, kvctl: to.kvctl}
	restored.ctl("backup", "verify", dir)
	restored.ctl("restore", dir)
	// A backup has no versions, and the latency of its requests moves the expiry.
	took := time.Since(began)
	for database, data := range old.data {
		for key, want := range data {
			want.version = ""
			if !want.latest.IsZero() {
				want.earliest, want.latest = want.earliest.Add(-took), want.latest.Add(took)
			}
			data[key] = want
		}
		data.check(t, old.ctx, harness.ClientOf(t, c, 0).Database(database))
	}
	for _, collections := range old.collections {
		collections.check(t, old.ctx, harness.ClientOf(t, c, 0))
		collections.grow(t, old.ctx, harness.ClientOf(t, c, 0))
		collections.check(t, old.ctx, harness.ClientOf(t, c, 0))
	}
}
