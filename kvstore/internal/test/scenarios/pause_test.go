package scenarios

import "testing"

func TestAPauseDoesNotStopTheRepairOfAReplacedDisk(t *testing.T) {
	run(t, blobCluster(), func(t *testing.T, w *world) {
		w.setBlobs(blobs)
		for _, id := range w.IDs() {
			w.KillAndRestart(id) // a new segment of the WAL lets the node delete the old one
			w.settle()
		}
		must(t, "pause", w.operator().PauseMoves(t.Context()))
		w.Kill("node-3")
		w.Wipe("node-3")
		w.Restart("node-3")
		w.WaitReady()
		w.Eventually("the repair", func() bool {
			received := w.Metric("node-3", "kvstore_migration_snapshots_loaded_total")
			return received > 0 && w.Map().Health().UnderReplicated == 0
		})
		w.wantBlobs(blobs)
	})
}
