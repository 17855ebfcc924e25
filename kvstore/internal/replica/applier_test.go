package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// A restart reads all log entries that are not stored. So their number is limited, even
// if they all write the same key.
func TestTablesAreStoredWhenTheLogIsLong(t *testing.T) {
	const entry = 1 << 20
	store, err := storage.Open(storage.Options{Dir: t.TempDir(), StoreID: "s"})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	a, r := newApplier(&Node{storage: store}, time.Hour, defaultOverlayBytes), &Replica{Replica: &engine.Replica{}}
	logged := 0
	for lsn := uint64(1); len(a.queues[0].jobs) == 0; lsn++ {
		grown, begun := r.overlay.add(partition.Position{Epoch: 1, LSN: lsn}, entry, []effect.Effect{{Kind: effect.Set, Key: []byte("k"), Value: make([]byte, entry)}})
		a.added(r, entry, grown, begun)
		a.freezeOld(func(*Replica) bool { return false })
		if logged += entry; logged > tablesLogged+entry {
			t.Fatalf("%d bytes of log entries are in tables", logged)
		}
	}
	if a.active.memory.Load() != 0 || a.active.logged.Load() != 0 || a.all.logged.Load() != int64(logged) {
		t.Errorf("the active tables have %d bytes, all have %d", a.active.logged.Load(), a.all.logged.Load())
	}
}

func TestBacklogIsStoredInSteps(t *testing.T) {
	half := applyJob{table: &table{memory: stepMemory / 2}}
	large := applyJob{table: &table{memory: 2 * stepMemory}}
	function := applyJob{run: func() {}}
	for i, c := range []struct {
		queue []applyJob
		want  int
	}{
		{[]applyJob{half}, 1},
		{[]applyJob{half, half, half}, 2},
		{[]applyJob{large, half}, 1},
		{[]applyJob{half, function, half}, 1},
		{[]applyJob{function, half}, 1},
	} {
		if got := len((&applyQueue{jobs: c.queue}).take()); got != c.want {
			t.Errorf("queue %d: the step has %d tables, want %d", i, got, c.want)
		}
	}
}

func TestAwaitedPartitionsGoFirstAndKeepTheirOrder(t *testing.T) {
	var q applyQueue
	add := func(partitions ...uint32) {
		for _, p := range partitions {
			q.add(applyJob{partition: p, table: &table{logged: int64(len(q.jobs))}})
		}
	}
	add(1, 2, 3, 1, 2, 3)
	q.promote(3)
	q.promote(2)
	add(3)
	q.promote(2)
	for _, want := range [][]int64{{2, 5, 1, 4}, {0, 3, 6}, nil} {
		var got []int64
		for _, j := range q.take() {
			got = append(got, j.table.logged)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the step has the jobs %v, want %v", got, want)
		}
	}
}
