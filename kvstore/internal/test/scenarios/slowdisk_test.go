package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const slowWrite = 100 * time.Millisecond

// inSyncSets returns the number of in-sync sets that contain a node.
func inSyncSets(s *client.Status, node string) (sets int) {
	for _, p := range s.Partitions {
		if slices.Contains(p.InSync, client.Member{Node: node}) {
			sets++
		}
	}
	return sets
}

func slowWarning(node string) string { return "the disk of " + node + " is slow" }

func calledSlow(s *client.Status, node string) bool {
	return slices.ContainsFunc(s.Warnings, func(w api.Warning) bool {
		return w.Node == node && strings.HasPrefix(w.Message, slowWarning(node))
	})
}

// slowDown makes the disk of a node slow. It waits until the node has no role left, and the
// status names it.
func (w *world) slowDown(node string) *client.Status {
	w.t.Helper()
	w.Disk(node).SetDelay(slowWrite)
	return w.awaitStatus(node+" to step aside", func(s *client.Status) bool {
		return s.Leader != node && inSyncSets(s, node) == 0 && calledSlow(s, node)
	})
}

// The Raft leader gets a slow disk. It gives up all roles, all nodes name it, and it returns
// by itself although no client writes any more.
func TestSlowDiskStepsAsideAndReturns(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(6), func(t *testing.T, w *world) {
		slow := w.Leader()
		l := w.startLoad()
		w.slowDown(slow)
		l.stop()
		for _, id := range w.IDs() {
			w.Eventually("the health of "+id+" to name the slow disk", func() bool {
				return strings.Contains(w.Get(id, "/health/detailed"), slowWarning(slow))
			})
		}
		if w.Metric(slow, "kvstore_disk_slow") != 1 {
			t.Errorf("kvstore_disk_slow of %s is not 1", slow)
		}

		w.Disk(slow).SetDelay(0)
		w.awaitStatus(slow+" to have its roles again", func(s *client.Status) bool {
			leads := slices.ContainsFunc(s.Partitions, func(p client.Partition) bool { return p.Primary == slow })
			return leads && inSyncSets(s, slow) == len(s.Partitions) && !calledSlow(s, slow)
		})
		l.finish()
	})
}

// The Raft leader dies while the slow node is out of the in-sync sets. The election and the writes
// need the slow node then, so it returns although it is still slow.
func TestSlowDiskReturnsWhenItIsNeeded(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(6), func(_ *testing.T, w *world) {
		const slow = "node-3"
		l := w.startLoad()
		w.Kill(w.slowDown(slow).Leader)
		w.awaitStatus(slow+" to be in sync again", func(s *client.Status) bool { return inSyncSets(s, slow) == len(s.Partitions) })
		l.awaitWrites()
		w.Disk(slow).SetDelay(0)
		w.setAll("key", "value")
		l.finish()
	})
}
