package scenarios

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// quarantined waits until the files of all quarantined replicas are written, and returns the replicas.
func (w *world) quarantined() []api.QuarantinedReplica {
	w.t.Helper()
	var all api.Quarantine
	w.Eventually("the quarantine files", func() bool {
		all = api.Quarantine{}
		w.GetJSON("node-2", kvwire.PathQuarantine, &all)
		return !slices.ContainsFunc(all.Replicas, func(r api.QuarantinedReplica) bool { return r.Problem != "" })
	})
	return all.Replicas
}

// lostValues returns the keys that the lost writes have changed.
func (w *world) lostValues() map[string]string {
	w.t.Helper()
	values := map[string]string{}
	for _, r := range w.quarantined() {
		var page api.QuarantinePage
		w.GetJSON("node-2", kvwire.PathQuarantine+"/"+r.ID+kvwire.QuarantineItems+"?changed=true", &page)
		for _, item := range page.Items {
			values[string(item.Key)] = string(item.Value)
		}
	}
	return values
}

func (w *world) awaitWarning(text string, present bool) {
	w.t.Helper()
	w.awaitStatus(fmt.Sprintf("the warning %q to be %t", text, present), func(s *client.Status) bool {
		return present == slices.ContainsFunc(s.Warnings, func(w api.Warning) bool { return strings.Contains(w.Message, text) })
	})
}

// continueWithout makes the cluster lose the writes of lose, which only node-3 keeps. That node stays down.
func (w *world) continueWithout(lose func()) {
	w.t.Helper()
	w.Stop("node-1")
	w.setAll("before", "kept")
	restore := w.copyDisk("node-2")
	lose()
	w.PowerOff("node-2", "node-3")
	restore()
	w.KillAndRestart("node-1", "node-2")
	<-time.After(35 * time.Second) // the primaries wait for the logs of node-3
	w.setAll("after", "kept")
}

// These are parts of the warnings.
const (
	certainLoss           = "acknowledged writes were lost"
	certainOrPossibleLoss = "the cluster has continued without"
)

// wantLostKeysInQuarantine checks the way of the keys with the prefix "lost" from the warning to its dismissal.
func (w *world) wantLostKeysInQuarantine(warning string) {
	w.t.Helper()
	w.awaitWarning(warning, true)
	w.settle()
	w.KillAndRestart("node-3")
	w.settle()
	w.awaitWarning(warning, true)
	values := w.lostValues()
	for i := range spreadKeys {
		if key := fmt.Sprint("lost", i); values[key] != "acknowledged" {
			w.t.Errorf("the quarantine has %q for %s", values[key], key)
		}
	}
	if len(values) != spreadKeys {
		w.t.Errorf("the quarantine has %d changed keys, want %d", len(values), spreadKeys)
	}
	w.wantAll("after", "kept")
	w.verify()
	for _, r := range w.quarantined() {
		status, body := w.Request("node-2", http.MethodPost, kvwire.PathQuarantine+"/"+r.ID+kvwire.QuarantineDismiss, "")
		if status != http.StatusNoContent {
			w.t.Fatalf("dismiss %s: %d %s", r.ID, status, body)
		}
	}
	w.KillAndRestart("node-3")
	w.settle()
	w.awaitWarning("quarantine", false)
}

var whileNode3IsAway = map[string]func(w *world){
	"its log conflicts with that of the primary": func(*world) {},
	"the primary has trimmed its log":            func(w *world) { w.setBlobs(blobs) },
	"its partitions have moved away": func(w *world) {
		w.Add("node-4")
		w.WaitReady("node-4")
		must(w.t, "drain", w.operator().Drain(w.t.Context(), "node-3"))
		w.Eventually("node-3 to lose its replicas", func() bool {
			return !slices.ContainsFunc(w.Map().Partitions, func(p clusterkit.Partition) bool {
				_, isMember := p.MemberOf("node-3")
				return isMember
			})
		})
	},
	"the others crash more often than the map remembers": func(w *world) {
		for range 5 {
			w.KillAndRestart("node-1", "node-2")
			w.setAll("after", "kept")
		}
	},
}

func TestTheLastReplicaWithLostWritesIsQuarantined(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range whileNode3IsAway {
		t.Run(name, func(t *testing.T) {
			run(t, blobCluster(), func(_ *testing.T, w *world) {
				w.continueWithout(func() { w.setAll("lost", "acknowledged") })
				meanwhile(w)
				w.Restart("node-3")
				w.wantLostKeysInQuarantine(certainLoss)
			})
		})
	}
}

// The log of node-3 does not say that its last entry was committed.
func TestASingleLostWriteIsQuarantined(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(t *testing.T, w *world) {
		w.continueWithout(func() {
			_, err := w.kv.Set(t.Context(), "before0", []byte("acknowledged"))
			must(t, "write", err)
		})
		w.Restart("node-3")
		w.settle()
		w.awaitWarning("quarantine", true)
		if values := w.lostValues(); len(values) != 1 || values["before0"] != "acknowledged" {
			t.Errorf("the quarantine has %v", values)
		}
	})
}

func TestTwoOlderDisksDoNotEraseTheThird(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(w *world){
		"in the same epochs": func(*world) {},
		"the cluster uses some epochs twice": func(w *world) {
			w.KillAndRestart("node-1")
			w.settle()
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, partitions(4), func(_ *testing.T, w *world) {
				w.setAll("before", "kept")
				restore1, restore2 := w.copyDisk("node-1"), w.copyDisk("node-2")
				meanwhile(w)
				w.setAll("lost", "acknowledged")
				w.PowerOff(w.IDs()...)
				restore1()
				restore2()
				w.KillAndRestart("node-1", "node-2")
				w.setAll("after", "kept")
				w.Restart("node-3")
				w.wantLostKeysInQuarantine(certainLoss)
			})
		})
	}
}

func TestADivergedReplicaWaitsUntilItsFileCanBeWritten(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(t *testing.T, w *world) {
		w.continueWithout(func() { w.setAll("lost", "acknowledged") })
		obstacle := filepath.Join(w.Dir("node-3"), "kv", "quarantine")
		must(t, "block the directory", os.Symlink("missing", obstacle))
		w.Restart("node-3")
		w.awaitWarning("its file cannot be written", true)
		w.KillAndRestart("node-3")
		w.awaitWarning("its file cannot be written", true)
		must(t, "unblock the directory", os.Remove(obstacle))
		w.wantLostKeysInQuarantine(certainLoss)
	})
}

func TestACorruptDivergedReplicaStillGivesItsOtherKeys(t *testing.T) {
	t.Parallel()
	const victim = "the key whose name gets corrupted"
	run(t, blobCluster(), func(t *testing.T, w *world) {
		w.continueWithout(func() {
			w.setAll("lost", "acknowledged")
			_, err := w.kv.Set(t.Context(), victim, []byte("value"))
			must(t, "write", err)
			w.verify()
		})
		tables, err := filepath.Glob(filepath.Join(w.Dir("node-3"), "kv", "data", "*.sst"))
		must(t, "list the tables", err)
		for _, name := range tables {
			content, err := os.ReadFile(name)
			must(t, "read a table", err)
			must(t, "corrupt a table", os.WriteFile(name, bytes.ReplaceAll(content, []byte("corrupted"), []byte("CORRUPTED")), 0o600))
		}
		w.Restart("node-3")
		w.settle()
		values := w.lostValues()
		for i := range spreadKeys {
			if key := fmt.Sprint("lost", i); values[key] != "acknowledged" {
				t.Errorf("the quarantine has %q for %s", values[key], key)
			}
		}
		isIncomplete := func(r api.QuarantinedReplica) bool {
			var page api.QuarantinePage
			w.GetJSON("node-2", kvwire.PathQuarantine+"/"+r.ID+kvwire.QuarantineItems, &page)
			return page.Incomplete
		}
		if !slices.ContainsFunc(w.quarantined(), isIncomplete) {
			t.Error("no replica reports the missing key")
		}
	})
}

func TestAQuorumServesSoonAfterACleanShutdown(t *testing.T) {
	t.Parallel()
	for _, late := range []string{"node-1", "node-2", "node-3"} {
		t.Run("without "+late, func(t *testing.T) {
			run(t, partitions(4), func(t *testing.T, w *world) {
				all := w.IDs()
				w.Stop("node-1")
				w.setAll("key", "value")
				w.Stop("node-2")
				w.Stop("node-3")
				began := time.Now()
				w.KillAndRestart(slices.DeleteFunc(all, func(id string) bool { return id == late })...)
				w.wantAll("key", "value")
				w.setAll("key", "newer")
				if took := time.Since(began); took > 10*time.Second {
					t.Errorf("all partitions served after %v of virtual time, want at most 10s", took)
				}
				w.Restart(late)
				w.settle()
				if replicas := w.quarantined(); len(replicas) > 0 {
					t.Errorf("nothing was lost, but the quarantine has %v", replicas)
				}
			})
		})
	}
}

// The snapshot has the record of the shutdown before it. The primary must wait for node-3 nevertheless.
func TestAnEarlierCleanShutdownDoesNotVouchForASnapshot(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(_ *testing.T, w *world) {
		w.Stop("node-2")
		w.Restart("node-2")
		w.settle()
		w.Stop("node-1")
		w.setAll("key", "old")
		restore := w.copyDisk("node-2")
		w.setAll("key", "new")
		w.PowerOff("node-2", "node-3")
		restore()
		w.KillAndRestart("node-1", "node-2")
		<-time.After(15 * time.Second)
		w.Restart("node-3")
		w.wantRecovery()
	})
}

// Node-1 never restarts, so it trusts its logs. With node-2, it forgets that it has left the in-sync sets.
func TestAnIsolatedNodeAndAnOlderDiskDoNotEraseTheThird(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range whileNode3IsAway {
		t.Run(name, func(t *testing.T) {
			run(t, blobCluster(), func(_ *testing.T, w *world) {
				w.setAll("before", "kept")
				restore := w.copyDisk("node-2")
				w.Isolate("node-1")
				w.WaitFor("node-1 to be down", func(m *clusterkit.Map) bool { return !m.Node("node-1").Alive }, "node-2", "node-3")
				w.setAll("lost", "acknowledged")
				w.PowerOff("node-2", "node-3")
				restore()
				w.Heal()
				w.Restart("node-2")
				w.setAll("after", "kept")
				meanwhile(w)
				w.Restart("node-3")
				w.wantLostKeysInQuarantine(certainOrPossibleLoss)
			})
		})
	}
}

// All in-sync replicas of the older map agree. That map does not know of the replicas on node-3.
func TestReplicasThatTheMapHasForgottenAreQuarantined(t *testing.T) {
	t.Parallel()
	config := partitions(4)
	config.Cluster.ReplicationFactor = 2
	run(t, config, func(t *testing.T, w *world) {
		awaitReplicasOn := func(ids ...string) {
			w.WaitFor(fmt.Sprint("all replicas to be on ", ids), func(m *clusterkit.Map) bool {
				isElsewhere := func(c clusterkit.Member) bool { return !slices.Contains(ids, c.Node) }
				return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return slices.ContainsFunc(p.Members, isElsewhere) })
			})
		}
		must(t, "drain", w.operator().Drain(t.Context(), "node-3"))
		awaitReplicasOn("node-1", "node-2")
		w.setAll("before", "kept")
		restore1, restore2 := w.copyDisk("node-1"), w.copyDisk("node-2")
		must(t, "undrain", w.operator().Undrain(t.Context(), "node-3"))
		must(t, "drain", w.operator().Drain(t.Context(), "node-1"))
		awaitReplicasOn("node-2", "node-3")
		w.setAll("lost", "acknowledged")
		w.PowerOff(w.IDs()...)
		restore1()
		restore2()
		w.KillAndRestart("node-1", "node-2")
		w.setAll("after", "kept")
		w.Restart("node-3")
		w.wantLostKeysInQuarantine(certainLoss)
	})
}

// The map must not merge a branch that node-3 has followed with one that it has missed.
func TestALongAbsenceIsNoLoss(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(t *testing.T, w *world) {
		for _, restarts := range []int{1, 4} {
			w.setAll("key", "on all nodes")
			w.Stop("node-3")
			for range restarts {
				w.KillAndRestart("node-1", "node-2")
				w.setAll("key", "on two nodes")
			}
			w.Restart("node-3")
			w.settle()
		}
		if replicas := w.quarantined(); len(replicas) > 0 {
			t.Errorf("nothing was lost, but the quarantine has %v", replicas)
		}
	})
}

func TestAnEarlierBranchDoesNotBlurALoss(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(_ *testing.T, w *world) {
		w.Stop("node-3")
		w.KillAndRestart("node-1", "node-2")
		w.setAll("key", "on two nodes")
		w.Restart("node-3")
		w.settle()
		w.continueWithout(func() { w.setAll("lost", "acknowledged") })
		whileNode3IsAway["the others crash more often than the map remembers"](w)
		w.Restart("node-3")
		w.wantLostKeysInQuarantine(certainLoss)
	})
}

func TestANodeThatTheMapHasForgottenQuarantinesItsReplicas(t *testing.T) {
	t.Parallel()
	run(t, partitions(4), func(t *testing.T, w *world) {
		founders := w.IDs()
		var restores []func()
		for _, id := range founders {
			restores = append(restores, w.copyDisk(id))
		}
		w.Add("node-4")
		w.WaitReady("node-4")
		w.settle()
		w.setAll("lost", "acknowledged")
		w.PowerOff(w.IDs()...)
		for _, restore := range restores {
			restore()
		}
		w.KillAndRestart(founders...)
		w.setAll("after", "kept")

		// The first process cannot write the files, and the third must not write them again.
		w.Disk("node-4").SetFree(100 << 20)
		w.Restart("node-4")
		w.awaitWarning("free up space", true)
		w.Kill("node-4")
		w.Disk("node-4").SetFree(10 << 30)
		w.Restart("node-4")
		w.awaitWarning(certainOrPossibleLoss, true)
		w.settle()
		w.Kill("node-4")
		w.setAll("after", "kept")
		w.Restart("node-4")
		w.settle()
		if replicas := w.quarantined(); len(replicas) != 3 || len(w.lostValues()) == 0 {
			t.Errorf("want the three replicas of node-4 with their keys, got %v", replicas)
		}
		w.wantAll("after", "kept")
		w.verify()
	})
}
