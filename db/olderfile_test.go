package db_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// The keys of jobs sort before all others of a campaign.
func jobKey(i int) string { return fmt.Sprintf("a-job-%05d", i) }

func (w *world) writeJobs(from, to int, deleted bool) {
	w.t.Helper()
	var items []clusterkit.Item
	for i := from; i < to; i++ {
		items = append(items, clusterkit.Item{Key: jobKey(i), Value: []byte("job"), Deleted: deleted})
	}
	w.must(w.db(w.Nodes()[0].GetMyNodeID()).Write(w.t.Context(), items...))
}

// workOffQueue adds and deletes jobs, and then as many others. It returns the file of a disk from
// when the first ones were waiting.
func (w *world) workOffQueue(d *disk, jobs int) (older databaseFile) {
	w.t.Helper()
	w.writeJobs(2*jobs, 3*jobs, true) // the queue was in use before
	w.writeJobs(0, jobs, false)
	older = d.copyFile()
	w.writeJobs(0, jobs, true)
	w.writeJobs(jobs, 2*jobs, false)
	w.writeJobs(jobs, 2*jobs, true)
	<-time.After(idleTime)
	return older
}

func (w *world) expectNoJobs(jobs int) {
	w.t.Helper()
	returned := 0
	for i := range jobs {
		if w.get(w.Nodes()[0].GetMyNodeID(), jobKey(i)) != "" {
			returned++
		}
	}
	if returned > 0 {
		w.t.Errorf("%d of %d deleted jobs have returned", returned, jobs)
	}
}

// hideFromFirstPage writes more keys than a page has, which sort before the jobs.
func (w *world) hideFromFirstPage() {
	var items []clusterkit.Item
	for i := range beyondSample {
		items = append(items, clusterkit.Item{Key: fmt.Sprint("a-", i)})
	}
	w.must(w.db("node-1").Write(w.t.Context(), items...))
}

// The node with the older file stops last and starts first, so it would be the primary.
func TestIntactReplicasWinOverAnOlderQueue(t *testing.T) {
	seals := map[string]func(seal string) string{
		"an older seal":    func(seal string) string { return seal },
		"a broken seal":    func(string) string { return "" },
		"an unknown seal":  func(string) string { return "of another node" },
		"no seal function": nil,
	}
	for ending, end := range endings {
		for name, change := range seals {
			t.Run(ending+"/"+name, func(t *testing.T) {
				inWorld(t, setup{sealed: change != nil, dropsTombstones: true}, func(w *world) {
					older, second, third := w.roles()
					d := w.disk(older)
					if change != nil {
						w.hideFromFirstPage()
					}
					file := w.workOffQueue(d, 64)
					w.endAll(end(w), idleTime, second, third, older)
					if change != nil {
						file.seal = change(file.seal)
					}
					d.replaceFile(file)

					// The first start has sealed the file again, and the second one must still know.
					w.Restart(older)
					<-time.After(idleTime)
					w.Stop(older)
					w.startAll(older, second)
					w.expectNoJobs(64)
					w.startAll(third)
					w.settle()
					w.expectNoJobs(64)
					if !strings.Contains(w.log.String(), "level=ERROR") {
						w.t.Error("no node has logged the older file")
					}
				})
			})
		}
	}
}

func TestIntactReplicasWinOverTheSnapshotOfAMachineWithAQueue(t *testing.T) {
	inWorld(t, setup{sealed: true, dropsTombstones: true}, func(w *world) {
		older, second, third := w.roles()
		d := w.disk(older)
		w.writeJobs(0, 64, false)
		<-time.After(idleTime)
		restore := w.snapshotNode(older)
		file := w.workOffQueue(d, 64)
		w.endAll(w.Stop, idleTime, second, third, older)
		restore()
		d.replaceFile(file)
		w.startAll(older, second, third)
		w.settle()
		w.expectNoJobs(64)
	})
}

func TestAPartitionWaitsForTheFileWithItsSeal(t *testing.T) {
	inWorld(t, setup{sealed: true, dropsTombstones: true}, func(w *world) {
		last, second, third := w.roles()
		d := w.disk(last)
		w.hideFromFirstPage()
		w.Stop(third)
		older := w.workOffQueue(d, 64)
		w.endAll(w.Stop, 0, second, last)
		current := d.copyFile()

		d.replaceFile(older)
		w.startAll(last, third)
		w.expectUnavailable(last, jobKey(0))
		w.Stop(last)
		d.replaceFile(current)
		w.startAll(last)
		w.expectNoJobs(64)
		w.startAll(second)
		w.settle()
		w.expectNoJobs(64)
	})
}

// A compaction with another program breaks the seal, and loses nothing.
func TestReplicasContinueIfAllSealsAreBroken(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		inWorld(t, setup{sealed: true, dropsTombstones: true, nodes: nodes}, func(w *world) {
			w.fill(40)
			w.endAll(w.Stop, idleTime, w.IDs()...)
			for _, id := range w.IDs() {
				_, _ = w.disk(id).swapSeal(w.t.Context(), "")
			}
			w.startAll(w.IDs()...)
			w.expectFilled(40)
			w.settle()
			if health := w.fromAll("/health/detailed"); strings.Contains(health, "warnings") {
				w.t.Errorf("a node warns: %s", health)
			}
		})
	}
}

// A process can end after it has sealed the storage, and before its ledger has recorded that.
func TestASealThatIsAheadOfTheLedgerIsNoLoss(t *testing.T) {
	inWorld(t, setup{sealed: true, dropsTombstones: true, nodes: 1}, func(w *world) {
		w.fill(40)
		w.Stop("node-1")
		name := filepath.Join(w.Dir("node-1"), "clusterkit-ledger.log")
		ledger, err := os.ReadFile(name)
		w.must(err)
		w.disk("node-1").set(diskFault{unreadable: true})
		w.must(os.Remove(name))
		w.must(os.Mkdir(name, 0o700))
		if w.TryRestart("node-1") == nil {
			w.t.Fatal("the node has started without its ledger")
		}
		w.must(os.Remove(name))
		w.must(os.WriteFile(name, ledger, 0o600))
		w.setDisks(diskFault{})
		w.startAll("node-1")
		w.expectFilled(40)
		if warnings := w.Node("node-1").Warnings(); slices.ContainsFunc(warnings, func(text string) bool { return strings.Contains(text, "lost") }) {
			w.t.Errorf("the warnings are %q", warnings)
		}
	})
}
