package main

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// restoreTwoDisks restores two of three disks to their state before write. The third node stays down.
func restoreTwoDisks(t *testing.T, c *kvtest.Cluster, write func()) {
	t.Helper()
	outdated := []string{"node-1", "node-2"}
	synctest.Wait() // the nodes change no file until time passes
	for _, id := range outdated {
		must(t, "copy a disk", os.CopyFS(c.Dir(id)+".copy", os.DirFS(c.Dir(id))))
	}
	write()
	c.PowerOff(c.IDs()...)
	for _, id := range outdated {
		c.Wipe(id)
		must(t, "restore a disk", os.Rename(c.Dir(id)+".copy", c.Dir(id)))
		c.Restart(id)
	}
	c.Eventually("all partitions to serve", func() bool {
		return operatorOf(t, c).try(t.Context(), "", "count").code == session.ExitOK
	})
}

// loseWrites leaves the writes of write only in the quarantine of node-3.
func loseWrites(t *testing.T, c *kvtest.Cluster, write func()) {
	t.Helper()
	restoreTwoDisks(t, c, write)
	c.Restart("node-3")
	c.WaitHealthy()
	// The other nodes call node-3 unreachable until their next pings, which are due within this virtual time.
	<-time.After(2 * time.Second)
	operatorOf(t, c).run("cluster", "wait")
}

func TestLostWritesReturnFromTheQuarantine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(2))
		o := operatorOf(t, c)
		o.run("set", "untouched", "old")
		o.run("set", "overwritten", "old")
		var want map[string]string
		loseWrites(t, c, func() {
			fillWithCollections(t, c.Client())
			runCommands(t, c.Client(), []string{"SET", "several pages", strings.Repeat("v", 1<<20)})
			o.run("set", "overwritten", "new")
			want = contentOf(t, c.Client())
		})
		if got := o.try(t.Context(), "", "status"); got.code != session.ExitUnhealthy || !strings.Contains(got.stdout, "acknowledged writes were lost") {
			t.Errorf("status: %+v", got)
		}
		o.refused("last copy of lost writes", "node", "decommission", "node-3")
		o.says("quarantine ls", "partition-0-", "@node-3", "certain")
		o.says("quarantine export --prefix un --format csv", "untouched,old", "1 key exported")
		o.says("quarantine export --prefix un --changed", "0 keys exported")

		file := filepath.Join(t.TempDir(), "lost.jsonl")
		o.run("quarantine", "export", "--changed", file)
		o.refused("--yes", "quarantine", "dismiss", "--all")
		o.refused("no quarantined replica", "quarantine", "dismiss", "--yes", "partition-0")
		o.says("quarantine dismiss --all --yes", "2 replicas dismissed")
		o.refused("no replica", "quarantine", "export", file)
		o.run("status")

		o.run("import", "--overwrite", file)
		if got := contentOf(t, c.Client()); !maps.Equal(got, want) {
			t.Errorf("the cluster has %d keys, which differ from the %d before the loss", len(got), len(want))
		}
	})
}

func TestQuarantineCommandsFailIfANodeMayHaveMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(1))
		o := operatorOf(t, c)
		loseWrites(t, c, func() { fillWithCollections(t, c.Client()) })
		var id string
		for word := range strings.FieldsSeq(o.run("quarantine", "ls")) {
			if strings.HasSuffix(word, "@node-3") {
				id = word
			}
		}
		c.Stop("node-3")
		for _, command := range []string{"ls", "export", "export --id " + id, "dismiss --all --yes"} {
			o.failsWith(session.ExitUnavailable, "quarantine "+command, "no response from node-3")
		}

		c.Restart("node-3")
		c.WaitHealthy()
		c.Stop("node-2")
		o.failsWith(session.ExitUnavailable, "quarantine ls", id, "no response from node-2")
		o.says("quarantine export --id "+id, "keys exported")
		o.says("quarantine dismiss --yes "+id, "1 replica dismissed")
	})
}

func delayPeers(c *kvtest.Cluster) {
	for _, from := range c.IDs() {
		for _, to := range c.IDs() {
			c.SetDelay(from, to, 5*time.Millisecond)
		}
	}
}

// The client has its response, but most writes of the request are only staged.
func TestTheQuarantineExportCompletesALargeRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(2))
		loseWrites(t, c, func() {
			delayPeers(c)
			runCommands(t, c.Client(), withElements("MSET", 10, "key-# "+strings.Repeat("v", 600<<10)))
		})
		o := operatorOf(t, c)
		file := filepath.Join(t.TempDir(), "lost.jsonl")
		o.says("quarantine export --changed "+file, "10 keys exported")

		// Only one of the two replicas has the decision.
		incomplete := 0
		for id := range strings.FieldsSeq(o.run("quarantine", "ls")) {
			if !strings.HasSuffix(id, "@node-3") {
				continue
			}
			got := o.try(t.Context(), "", "quarantine", "export", "--id", id, file)
			if got.code == session.ExitUnequal && strings.Contains(got.stderr, "unknown outcome") {
				incomplete++
			}
		}
		if incomplete != 1 {
			t.Errorf("%d exports of single replicas are incomplete, want 1", incomplete)
		}
	})
}

// The power fails when the transaction has committed in one partition, but not reached the others.
func TestTheQuarantineExportCompletesATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(3))
		loseWrites(t, c, func() {
			runCommands(t, c.Client(), withElements("MSET", 20, "key-# first"))
			delayPeers(c)
			runCommands(t, c.Client(), withElements("MSET", 20, "key-# second"))
		})
		if rows := operatorOf(t, c).run("quarantine", "export"); strings.Count(rows, "second") != 20 || strings.Contains(rows, "first") {
			t.Errorf("want only the last value of 20 keys:\n%s", rows)
		}
	})
}

// The log of node-3 does not say that its last entry was committed, and that entry has only one page.
func TestASingleLostWriteToALargeListIsReportedAndExported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(1))
		runCommands(t, c.Client(), withElements("RPUSH jobs", severalParts, "job-#"))
		loseWrites(t, c, func() { runCommands(t, c.Client(), []string{"RPUSH", "jobs", "lost job"}) })
		o := operatorOf(t, c)
		o.says("status", "kvctl quarantine")
		o.says("quarantine export --changed", "job-0", "lost job")
	})
}

func TestAQuarantineWithoutDiskSpaceIsNoCorruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, threeNodes(1))
		o := operatorOf(t, c)
		restoreTwoDisks(t, c, func() {
			o.run("set", "first", "lost")
			o.run("set", "second", "lost")
		})
		c.Disk("node-3").SetFree(100 << 20)
		c.Restart("node-3")
		c.Eventually("the cause in the list", func() bool { return strings.Contains(o.run("quarantine", "ls"), "free up space") })
		if got := o.try(t.Context(), "", "quarantine", "export"); got.code == session.ExitOK || strings.Contains(got.stderr, "corrupt") {
			t.Errorf("export: %+v", got)
		}
		c.Disk("node-3").SetFree(10 << 30)
		c.WaitHealthy()
		o.says("quarantine export", "2 keys exported")
	})
}
