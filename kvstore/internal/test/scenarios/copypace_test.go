package scenarios

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// On virtual time, only timers and the network take time. So these tests show where moves wait.

// pacedBlobs are 8 MiB.
const pacedBlobs = 512

// drainStory runs a story twice: the copies are made from the log, and from snapshots. All partitions
// are on node-1, the other nodes are empty, and moves are paused.
func drainStory(t *testing.T, nodes int, story func(t *testing.T, w *world)) {
	for _, source := range []string{"log", "snapshots"} {
		t.Run(source, func(t *testing.T) {
			config := kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 32, ReplicationFactor: 1, MinInSync: 1}}
			if source == "snapshots" {
				config.Options = littleLog
			}
			run(t, config, func(t *testing.T, w *world) {
				w.setBlobs(pacedBlobs)
				w.KillAndRestart("node-1") // a new segment of the log lets the node delete the old one
				w.settle()
				must(t, "pause", w.operator().PauseMoves(t.Context()))
				for i := 2; i <= nodes; i++ {
					w.Add(fmt.Sprint("node-", i))
				}
				w.WaitReady()
				story(t, w)
				received := w.Metric("node-2", "kvstore_migration_snapshots_loaded_total")
				if (received > 0) != (source == "snapshots") {
					t.Errorf("node-2 has received %v snapshots", received)
				}
				w.wantBlobs(pacedBlobs)
			})
		})
	}
}

// timeDrain returns the time until node-1 is the primary of no partition.
func (w *world) timeDrain() time.Duration {
	w.t.Helper()
	must(w.t, "drain", w.operator().Drain(w.t.Context(), "node-1"))
	<-time.After(5 * time.Second) // the votes move first
	began := time.Now()
	must(w.t, "resume", w.operator().ResumeMoves(w.t.Context()))
	w.WaitFor("the drain", func(m *clusterkit.Map) bool {
		return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool { return p.Primary == "node-1" })
	})
	took := time.Since(began)
	w.t.Logf("the drain took %v", took)
	return took
}

func TestAnUnthrottledDrainWaitsForNoTimer(t *testing.T) {
	drainStory(t, 2, func(t *testing.T, w *world) {
		w.throttle(0)
		// A probe that arrives just while its replica is created still waits for one heartbeat.
		if took := w.timeDrain(); took > 250*time.Millisecond {
			t.Errorf("the drain has waited for %v", took)
		}
	})
}

func TestADistantDrainTakesFewRoundTrips(t *testing.T) {
	drainStory(t, 2, func(t *testing.T, w *world) {
		const roundTrip = 80 * time.Millisecond
		w.SetDelay("node-1", "node-2", roundTrip/2)
		w.SetDelay("node-2", "node-1", roundTrip/2)
		w.throttle(0)
		if trips := int(w.timeDrain() / roundTrip); trips > 60 {
			t.Errorf("32 partitions took %d round trips", trips)
		}
		w.Heal()
	})
}

// Three targets compete for the two slots of the source. When one target has all its partitions, the
// others can take half a second to notice the free slots.
func TestADrainToSeveralNodesKeepsItsRate(t *testing.T) {
	drainStory(t, 4, func(t *testing.T, w *world) {
		const limit = 512 << 10
		w.throttle(limit)
		share := pacedBlobs * blobBytes / w.timeDrain().Seconds() / limit
		if share < 0.9 || share > 1.1 {
			t.Errorf("the drain ran at %.2f times its limit", share)
		}
	})
}

// Two of three replicas lose their disks. Writes need only one of the two copies, so the other yields.
func TestWritesResumeAfterTheTimeOfOneCopy(t *testing.T) {
	config := partitions(1)
	config.Nodes, config.Options = 5, littleLog
	run(t, config, func(t *testing.T, w *world) {
		const limit = 512 << 10
		const oneCopy = pacedBlobs * blobBytes / limit * time.Second
		w.setBlobs(pacedBlobs)
		replicas := w.Map().Partitions[0].Desired
		w.KillAndRestart(replicas...) // a new segment of the log lets the nodes delete the old one
		w.settle()
		w.throttle(limit)
		lost := replicas[1:]
		w.PowerOff(lost...)
		for _, id := range lost {
			w.Wipe(id)
			w.Restart(id)
		}
		began := time.Now()
		w.WaitFor("the loss", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) == 1 })
		w.WaitFor("a second replica", func(m *clusterkit.Map) bool { return len(m.Partitions[0].InSync) > 1 })
		if took := time.Since(began); took < oneCopy || took > oneCopy*4/3 {
			t.Errorf("writes resumed after %v, and one copy takes %v", took, oneCopy)
		}
		w.settle()
		w.wantBlobs(pacedBlobs)
	})
}
