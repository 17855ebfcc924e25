package scenarios

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// Blobs are large values. With a throttle, they make a copy slow enough for a fault in its middle.
const (
	blobPartitions = 4
	blobBytes      = 16 << 10
	// partitionBytes is about the size of the blobs in each partition.
	partitionBytes = 512 << 10
	blobs          = blobPartitions * partitionBytes / blobBytes
	// slowRate is a rate at which half of a copy takes more than a second. So the node has flushed a part of it.
	slowRate = partitionBytes / 4
)

// newcomer is the node that receives the copies.
const newcomer = "node-4"

// littleLog makes a node delete log entries as soon as they are in the storage. A new copy
// then needs a snapshot.
func littleLog(_ *clusterkit.Options, o *kvstore.Options) { o.LogRetainBytes = 1 }

func blobCluster() kvtest.Config {
	config := partitions(blobPartitions)
	config.Options = littleLog
	return config
}

func blobKey(i int) string { return fmt.Sprint("blob ", i) }

// blob returns value i, which cannot be compressed.
func blob(i int) []byte {
	var seed [32]byte
	copy(seed[:], blobKey(i))
	value := make([]byte, blobBytes)
	_, _ = rand.NewChaCha8(seed).Read(value) // it cannot fail
	return value
}

// setBlobs writes the first n blobs, and brings them into the storage.
func (w *world) setBlobs(n int) {
	w.t.Helper()
	for i := range n {
		_, err := w.kv.Set(w.t.Context(), blobKey(i), blob(i))
		must(w.t, "set "+blobKey(i), err)
	}
	w.verify()
}

func (w *world) wantBlobs(n int) {
	w.t.Helper()
	for i := range n {
		if v, err := w.kv.Get(w.t.Context(), blobKey(i)); err != nil || !bytes.Equal(v.Data, blob(i)) {
			w.t.Fatalf("%s differs from the written value: %v", blobKey(i), err)
		}
	}
}

// throttle limits the rate at which each node receives and sends copies. 0 means no limit.
func (w *world) throttle(bytesPerSecond int) {
	w.t.Helper()
	limit := fmt.Sprintf(`{"bytes_per_second":%d}`, bytesPerSecond)
	w.Eventually("the throttle to be set", func() bool {
		status, answer := w.Request("node-1", http.MethodPut, kvwire.PathThrottle, limit)
		if status != http.StatusNoContent && status != http.StatusServiceUnavailable {
			w.t.Fatalf("throttle: %d %s", status, answer)
		}
		return status == http.StatusNoContent
	})
}

// awaitCopy waits until the newcomer receives a copy that matches, and returns it.
func (w *world) awaitCopy(what string, matches func(api.Migration) bool) (found api.Migration) {
	w.t.Helper()
	w.Eventually("a copy that "+what, func() bool {
		var now api.Migrations
		w.GetJSON(newcomer, kvwire.PathMigrations, &now)
		i := slices.IndexFunc(now.Migrations, matches)
		if i >= 0 {
			found = now.Migrations[i]
		}
		return i >= 0
	})
	return found
}

// awaitWaiting waits until the copy of a partition reports a reason why it makes no progress.
func (w *world) awaitWaiting(partition, reason string) api.Migration {
	w.t.Helper()
	return w.awaitCopy("waits for "+reason, func(m api.Migration) bool {
		return m.Partition == partition && strings.Contains(m.Waiting, reason)
	})
}

// interruptCopy adds the newcomer under load, and calls fault in the middle of a copy to it.
// When the copies are complete and equal, it calls check unless that is nil. Then the newcomer leaves.
func (w *world) interruptCopy(fault, check func(m api.Migration)) {
	w.t.Helper()
	w.setBlobs(blobs)
	// Each start begins a new segment of the log. So the nodes can delete the one with the blobs.
	w.KillAndRestart(w.IDs()...)
	w.settle()
	w.throttle(slowRate)
	w.underLoad(func() {
		leader := w.Leader()
		w.Add(newcomer)
		// A node that cannot reach the leader loses its session, and with it all its copies.
		m := w.awaitCopy("is halfway, and not from the leader", func(m api.Migration) bool {
			return m.Bytes > partitionBytes/2 && m.Bytes < partitionBytes*3/4 && m.Source != leader
		})
		fault(m)
		w.throttle(0)
		w.settle()
		w.wantLevel()
		w.verify()
		if check != nil {
			check(m)
		}
		w.decommission(newcomer)
	})
	w.verify()
	w.wantBlobs(blobs)
}

func TestFaultsInTheMiddleOfACopy(t *testing.T) {
	t.Parallel()
	need.Time(t)
	for name, fault := range map[string]func(w *world, m api.Migration){
		"the target is killed": func(w *world, m api.Migration) {
			// A node that is killed in this process still has the time to drop its partial copy.
			restore := w.copyDisk(newcomer)
			w.Kill(newcomer)
			restore()
			w.Restart(newcomer)
			again := w.awaitCopy("goes on", func(again api.Migration) bool { return again.Partition == m.Partition && again.Bytes > 0 })
			if again.Resumed == 0 {
				w.t.Errorf("the copy of %s had %d bytes and started again from the beginning", m.Partition, m.Bytes)
			}
		},
		"the source is killed": func(w *world, m api.Migration) { w.KillAndRestart(m.Source) },
		"the leader is killed": func(w *world, _ api.Migration) { w.KillAndRestart(w.Leader()) },
		"the power fails": func(w *world, _ api.Migration) {
			w.PowerOff(w.IDs()...)
			w.KillAndRestart(w.IDs()...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, blobCluster(), func(_ *testing.T, w *world) {
				w.interruptCopy(func(m api.Migration) { fault(w, m) }, nil)
			})
		})
	}
}

// hinderCopy is like interruptCopy, for an obstacle that only blocks the copy for a while.
// The copy must then continue where it has stopped.
func (w *world) hinderCopy(obstacle func(m api.Migration)) {
	w.t.Helper()
	w.interruptCopy(obstacle, func(m api.Migration) {
		failed := w.Metric(newcomer, "kvstore_migration_failures_total")
		resumed := w.Metric(newcomer, "kvstore_migration_resumed_bytes_total")
		if failed > 0 && resumed < float64(m.Bytes) {
			w.t.Errorf("after %v failed attempts, only %v of %d bytes were reused", failed, resumed, m.Bytes)
		}
	})
}

func TestLinkCutInTheMiddleOfACopy(t *testing.T) {
	t.Parallel()
	need.Time(t)
	for name, cut := range map[string]func(w *world, source string){
		"nothing arrives from the source": func(w *world, source string) { w.CutOneWay(source, newcomer) },
		"nothing arrives at the source":   func(w *world, source string) { w.CutOneWay(newcomer, source) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, blobCluster(), func(_ *testing.T, w *world) {
				w.hinderCopy(func(m api.Migration) {
					cut(w, m.Source)
					w.awaitWaiting(m.Partition, m.Source)
					w.Heal()
				})
			})
		})
	}
}

// The newcomer gets no map after the cut, so its own map still lists it as up.
func TestAnIsolatedCopySaysWhyItWaits(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(blobPartitions), func(_ *testing.T, w *world) {
		w.setBlobs(blobs)
		w.throttle(slowRate)
		w.Add(newcomer)
		m := w.awaitCopy("reads the log", func(m api.Migration) bool {
			return m.Phase == "catching up by log" && m.Behind > 0
		})
		w.Isolate(newcomer)
		w.awaitWaiting(m.Partition, "check its links")
		w.Heal()
		w.throttle(0)
		w.settle()
		w.verify()
	})
}
