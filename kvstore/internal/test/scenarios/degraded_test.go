package scenarios

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func degradedReason(s *client.Status, node string) string {
	return s.Nodes[slices.IndexFunc(s.Nodes, func(n client.Node) bool { return n.ID == node })].Degraded
}

// awaitDegraded waits until a node has no role left, and the status gives the reason.
func (w *world) awaitDegraded(node, reason string) {
	w.t.Helper()
	w.awaitStatus(node+" to step aside", func(s *client.Status) bool {
		return s.Leader != node && inSyncSets(s, node) == 0 && degradedReason(s, node) == reason
	})
}

// One disk has too little space for writes. That must not fail more of them than the death of its node.
func TestWritesDoWithoutANodeThatIsLowOnSpace(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(6), func(t *testing.T, w *world) {
		full := w.Leader()
		began := time.Now()
		w.Disk(full).SetFree(340 << 20)
		w.awaitDegraded(full, "low_disk_space")
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("that took %s", took)
		}
		for i := range 48 {
			_, err := w.Client().Set(t.Context(), fmt.Sprint("key-", i), []byte("value"))
			must(t, "write", err)
		}
		w.Disk(full).SetFree(0)
		w.settle()
	})
}

// A slow replica can still store writes, so it takes the place of one whose disk fills up.
func TestASlowNodeReplacesAFullOne(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(6), func(_ *testing.T, w *world) {
		l := w.startLoad()
		w.slowDown("node-3")
		l.stop()
		w.Disk("node-2").SetFree(340 << 20)
		w.awaitStatus("node-3 to replace node-2", func(s *client.Status) bool {
			return inSyncSets(s, "node-3") == len(s.Partitions) && inSyncSets(s, "node-2") == 0
		})
		w.setAll("key", "value")
		w.Disk("node-2").SetFree(0)
		w.Disk("node-3").SetDelay(0)
		l.finish()
	})
}

// The node hangs for 4 of every 8 seconds. It gets its roles back only after the first hang.
func TestANodeThatKeepsHangingStaysOut(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(6), func(t *testing.T, w *world) {
		const hanging = "node-3"
		for hang := 1; hang <= 8; hang++ {
			w.Pause(hanging)
			<-time.After(4 * time.Second)
			w.Resume(hanging)
			<-time.After(4 * time.Second)
			s := w.awaitStatus("any status", func(*client.Status) bool { return true })
			if isBack := inSyncSets(s, hanging) > 0; isBack != (hang == 1) {
				t.Errorf("after hang %d, it is in %d in-sync sets", hang, inSyncSets(s, hanging))
			}
		}
		w.awaitDegraded(hanging, "repeated_failures")
		w.settle()
	})
}
