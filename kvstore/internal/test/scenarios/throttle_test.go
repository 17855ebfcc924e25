package scenarios

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// receivingStory runs a story in which node-4 lacks its share of the blobs, and three primaries have
// them. begin lets it receive them, at 512 KiB/s and one partition at a time.
func receivingStory(t *testing.T, story func(t *testing.T, w *world, begin func())) {
	limit := func(w *world) {
		status, response := w.Request("node-1", "PUT", "/v1/migrations/throttle", `{"bytes_per_second":524288,"copies":1}`)
		if status != 204 {
			t.Fatalf("throttle: %d %s", status, response)
		}
	}
	t.Run("a join from the log", func(t *testing.T) {
		run(t, partitions(16), func(t *testing.T, w *world) {
			w.setBlobs(pacedBlobs)
			limit(w)
			story(t, w, func() { w.Add("node-4") })
		})
	})
	t.Run("a join from snapshots", func(t *testing.T) {
		config := partitions(16)
		config.Options = littleLog
		run(t, config, func(t *testing.T, w *world) {
			w.setBlobs(pacedBlobs)
			w.KillAndRestart(w.IDs()...) // a new segment of the log lets the nodes delete the old one
			w.settle()
			limit(w)
			story(t, w, func() { w.Add("node-4") })
		})
	})
	t.Run("a return", func(t *testing.T) {
		config := partitions(16)
		config.Nodes = 4
		run(t, config, func(t *testing.T, w *world) {
			limit(w)
			w.Stop("node-4")
			w.setBlobs(pacedBlobs)
			story(t, w, func() { w.Restart("node-4") })
		})
	})
}

const receivingLimit = 512 << 10

// everyTenthSecond calls look while a replica is missing.
func (w *world) everyTenthSecond(look func()) {
	w.Eventually("a pending copy", func() bool { return len(w.Map().Moves()) > 0 && w.Map().Node("node-4").Alive })
	for began := time.Now(); len(w.Map().Moves()) > 0; <-time.After(100 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			w.t.Fatalf("the rebalance does not end: %+v", w.Map().Moves())
		}
		look()
	}
}

func TestANodeReceivesWithinItsLimitsFromManySources(t *testing.T) {
	receivingStory(t, func(t *testing.T, w *world, begin func()) {
		sent := func() (bytes float64) {
			for _, id := range []string{"node-1", "node-2", "node-3"} {
				bytes += w.Metric(id, `kvstore_migration_bytes_total{direction="out"}`)
			}
			return bytes
		}
		before, began := sent(), time.Now()
		begin()
		w.everyTenthSecond(func() {
			var of api.Migrations
			w.GetJSON("node-4", "/v1/migrations", &of)
			active := 0
			for _, m := range of.Migrations {
				if m.Waiting == "" && m.Behind > 0 && m.Seconds > 0.5 || m.Phase == "copying snapshot" {
					active++
				}
			}
			if active > 1 {
				t.Fatalf("node-4 receives %d partitions at once: %+v", active, of.Migrations)
			}
			// The network buffers up to one snapshot of half a megabyte.
			if bytes, took := sent()-before, time.Since(began); bytes > (took.Seconds()+1.2)*receivingLimit {
				t.Fatalf("node-4 has received %.0f bytes in %v", bytes, took)
			}
		})
		rate := (sent() - before) / time.Since(began).Seconds()
		if share := rate / receivingLimit; share < 0.8 || share > 1.05 {
			t.Errorf("node-4 has received at %.2f times its limit", share)
		}
		w.wantBlobs(pacedBlobs)
	})
}

func TestOneBarPredictsTheWholeRebalance(t *testing.T) {
	receivingStory(t, func(t *testing.T, w *world, begin func()) {
		type reading struct {
			api.Rebalance
			at time.Time
		}
		var readings []reading
		begin()
		w.everyTenthSecond(func() {
			var progress api.Progress
			if w.GetJSON("node-2", "/v1/migrations/progress", &progress); progress.Rebalance != nil {
				readings = append(readings, reading{*progress.Rebalance, time.Now()})
			}
		})
		first, last := readings[0], readings[len(readings)-1]
		if last.Copies < 11 || last.Bytes < 5<<20 {
			t.Fatalf("the last reading is %+v", last)
		}
		for i, r := range readings[1:] {
			if before := readings[i]; r.Bytes < before.Bytes || r.Copies < before.Copies {
				t.Fatalf("%+v follows %+v", r, before)
			}
			if r.at.Sub(first.at) < 2*time.Second {
				continue
			}
			left := last.at.Sub(r.at).Seconds()
			isRight := math.Abs(r.ETA-left) < 1+left/5 && math.Abs(float64(r.Total)/float64(last.Total)-1) < 0.1
			if !isRight || r.TotalCopies != 12 || r.Throttle != receivingLimit {
				t.Fatalf("with %.1f s of %d bytes left: %+v", left, last.Total, r)
			}
		}
		var after api.Progress
		if w.GetJSON("node-2", "/v1/migrations/progress", &after); after.Rebalance != nil {
			t.Errorf("after the end: %+v", *after.Rebalance)
		}
	})
}

func TestAFollowerReturnsWhileSnapshotsUseAllSlots(t *testing.T) {
	config := partitions(4)
	config.Nodes, config.Options = 4, littleLog
	run(t, config, func(t *testing.T, w *world) {
		w.setBlobs(pacedBlobs)
		w.KillAndRestart(w.IDs()...) // a new segment of the log lets the nodes delete the old one
		w.settle()
		w.Request("node-1", "PUT", "/v1/migrations/throttle", `{"bytes_per_second":65536,"copies":1}`)
		must(t, "drain", w.operator().Drain(t.Context(), "node-1"))
		var receiver string
		w.WaitFor("a copy", func(m *clusterkit.Map) bool {
			for receiver = range m.PendingCopies() {
				return true
			}
			return false
		})
		<-time.After(2 * time.Second)
		w.Kill(receiver)
		w.setAll("missed ", "value")
		w.Restart(receiver)
		began := time.Now()
		w.WaitFor("the return", func(m *clusterkit.Map) bool {
			return m.Node(receiver).Alive && m.Health().UnderReplicated == 0
		})
		if took := time.Since(began); took > 5*time.Second || len(w.Map().PendingCopies()[receiver]) == 0 {
			t.Errorf("%s was in sync after %v, with the pending copies %v", receiver, took, w.Map().PendingCopies())
		}
	})
}

func TestTheTotalOfABacklogWithMixedSizesIsExact(t *testing.T) {
	run(t, partitions(1), func(t *testing.T, w *world) {
		const blobs = 64
		follower := w.Map().Partitions[0].Desired[1]
		w.Stop(follower)
		for i := range blobs + 1000 {
			_, err := w.kv.Set(t.Context(), fmt.Sprint(i), make([]byte, max(1, blobBytes*min(1, blobs-i))))
			must(t, "set", err)
		}
		w.throttle(128 << 10)
		<-time.After(5 * time.Second) // after a shorter absence, a follower rejoins without the throttle
		w.Restart(follower)
		<-time.After(3 * time.Second)
		status, err := w.kv.Status(t.Context())
		must(t, "status", err)
		if r := status.Rebalance; r == nil || r.Bytes == 0 || math.Abs(float64(r.Total)/(blobs*blobBytes)-1) > 0.1 {
			t.Errorf("the rebalance is %+v, want about %d bytes", r, blobs*blobBytes)
		}
	})
}
