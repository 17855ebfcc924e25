package replica

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// A restart reads all log entries that are not stored. So their number is limited, even
// if they all write the same key.
func TestTablesAreStoredWhenTheLogIsLong(t *testing.T) {
	const entry = 1 << 20
	a, r := newApplier(nil, time.Hour, defaultOverlayBytes), &Replica{}
	logged := 0
	for lsn := uint64(1); len(a.queue) == 0; lsn++ {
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
	} {
		if got := nextStep(c.queue); got != c.want {
			t.Errorf("queue %d: the step has %d tables, want %d", i, got, c.want)
		}
	}
}
