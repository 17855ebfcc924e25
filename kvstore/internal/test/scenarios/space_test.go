//go:build unix

package scenarios

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// manyBlobs take much more space than the files of an empty store.
const manyBlobs = 2 * blobs

// dataOnDisk returns the disk space that the committed data of a node take.
func (w *world) dataOnDisk(id string) (size int64) {
	w.t.Helper()
	err := filepath.WalkDir(filepath.Join(w.Dir(id), "kv", "data"), func(path string, _ fs.DirEntry, err error) error {
		var s syscall.Stat_t
		if err == nil && syscall.Lstat(path, &s) == nil {
			size += s.Blocks * 512
		}
		return nil // a file may be deleted in the meantime
	})
	must(w.t, "size on disk", err)
	return size
}

// drainAndFree drains a node that holds about held bytes, and waits until it has less than left.
func (w *world) drainAndFree(id string, held, left int64) {
	w.t.Helper()
	w.Eventually("the data to be on the disk", func() bool { return w.dataOnDisk(id) > held*3/4 })
	must(w.t, "drain", w.operator().Drain(w.t.Context(), id))
	w.settle()
	await.NoError(w.t, "the data to be deleted", func() error {
		if size := w.dataOnDisk(id); size >= left {
			return fmt.Errorf("%s has %d bytes, want less than %d", id, size, left)
		}
		return nil
	})
}

// First there is too little space for copies but enough for writes, then too little for
// writes, and then none.
func TestTargetDiskFull(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, blobCluster(), func(_ *testing.T, w *world) {
		w.hinderCopy(func(m api.Migration) {
			for _, free := range []uint64{450 << 20, 64 << 20, 1} {
				w.Disk(newcomer).SetFree(free)
				began := w.awaitWaiting(m.Partition, "space")
				w.awaitCopy("still waits", func(still api.Migration) bool {
					return still.Partition == m.Partition && still.Waiting != "" && still.Bytes == began.Bytes && still.Seconds > began.Seconds+2
				})
			}
			w.Disk(newcomer).SetFree(0)
		})
	})
}

// Every node needs every partition, so the cluster cannot place the replicas elsewhere.
func TestStuckMigrationsAreReported(t *testing.T) {
	t.Parallel()
	need.Time(t)
	config := blobCluster()
	config.Cluster.ReplicationFactor = 4
	run(t, config, func(t *testing.T, w *world) {
		w.setBlobs(blobs)
		w.KillAndRestart(w.IDs()...) // so that the nodes delete the log with the blobs
		w.settle()
		w.throttle(slowRate)
		w.Add(newcomer)
		m := w.awaitCopy("has begun", func(m api.Migration) bool { return m.Bytes > 0 })
		w.Disk(newcomer).SetFree(450 << 20)
		w.awaitWaiting(m.Partition, "it is stuck: no progress for")
		w.wantWarning("node-1", "to "+newcomer, "stuck", "free up space")
		if stuck := w.Metric(newcomer, "kvstore_migration_stuck"); stuck == 0 {
			t.Error("the metric has no stuck migration")
		}

		w.Disk(newcomer).SetFree(0)
		w.throttle(0)
		w.settle()
		w.awaitWarning("stuck", false)
	})
}

// Each of three nodes has about two thirds of the data.
func TestOldDataLeaveTheDisk(t *testing.T) {
	t.Parallel()
	need.Time(t)
	config := blobCluster()
	config.Cluster.PartitionCount = 6
	config.Cluster.ReplicationFactor = 2
	run(t, config, func(_ *testing.T, w *world) {
		w.throttle(0)
		w.setBlobs(manyBlobs)
		const held = manyBlobs * blobBytes * 2 / 3
		w.drainAndFree("node-3", held, held/10)
		w.wantBlobs(manyBlobs)
	})
}

// A node whose disk is too full for writes still gives its partitions to the others, and frees their space.
func TestFullNodeIsDrained(t *testing.T) {
	t.Parallel()
	need.Time(t)
	config := blobCluster()
	config.Nodes = 4
	run(t, config, func(t *testing.T, w *world) {
		const values, valueBytes = 4000, 900
		w.setBlobs(manyBlobs)
		w.setSmallValues(values, valueBytes)
		full := w.WaitPrimary("key")
		w.Disk(full).SetFree(engine.WriteReserve - 1<<20)
		impatient := w.ClientWith(client.Config{ShouldRetry: func(client.Retry) bool { return false }})
		await.True(t, "a refused write", func() bool {
			_, err := impatient.Set(t.Context(), "key", blob(0))
			return err != nil && strings.Contains(err.Error(), "the disk of the primary is almost full")
		})
		const held = (manyBlobs*blobBytes + values*valueBytes) * 3 / 4
		w.drainAndFree(full, held, held/4)
		w.setAll("key", "value")
	})
}

// setSmallValues brings many values that cannot be compressed into the storage.
func (w *world) setSmallValues(count, size int) {
	w.t.Helper()
	perBatch := blobBytes / size
	for n := range count / perBatch {
		var batch []api.Command
		for value := range slices.Chunk(blob(n), size) {
			batch = append(batch, api.Command{Op: api.OpSet, Key: fmt.Appendf(nil, "{%d} %d", n, len(batch)), Value: value})
		}
		_, err := w.kv.Batch(w.t.Context(), batch...)
		must(w.t, "write", err)
	}
	w.verify()
}
