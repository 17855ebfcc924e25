package boltstorage

import (
	"os"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

func expectUnsaved(t *testing.T, s *Store, want bool) {
	t.Helper()
	must(t, s.file.view(func(tx *bbolt.Tx) error {
		if got := isFreelistUnsaved(tx); got != want {
			t.Errorf("the freelist is unsaved: %v, want %v", got, want)
		}
		return nil
	}))
}

// allocatedBy returns the bytes of the pages that a function writes.
func allocatedBy(s *Store, write func()) int64 {
	before := s.file.db.Stats()
	write()
	after := s.file.db.Stats()
	return after.TxStats.GetPageAlloc() - before.TxStats.GetPageAlloc()
}

func TestFreeSpaceCostsACommitNothingAndIsReusedAfterARestart(t *testing.T) {
	path := newPath(t)
	s := open(t, path, PurgeTombstones)
	large := []clusterkit.Item{item("large", strings.Repeat("v", 2*longFreelist*os.Getpagesize()), 1)}
	storeSmall := func() { must(t, s.store(t.Context(), partition, numbered(0, 1))) }
	must(t, s.store(t.Context(), "partition-2", large))
	usual := allocatedBy(s, storeSmall)
	expectUnsaved(t, s, false)

	must(t, s.delete(t.Context(), "partition-2"))
	if got := allocatedBy(s, storeSmall); got > usual {
		t.Errorf("a small commit writes %d bytes, and %d without free space", got, usual)
	}
	expectUnsaved(t, s, true)
	_, size := usage(t, s)
	crashed := newPath(t)
	must(t, os.WriteFile(crashed, readFile(t, path), 0o600))
	must(t, s.Close())

	for path, wantUnsaved := range map[string]bool{path: false, crashed: true} {
		s := open(t, path, PurgeTombstones)
		expectUnsaved(t, s, wantUnsaved)
		large[0].Value = large[0].Value[:size*3/4]
		must(t, s.store(t.Context(), "partition-2", large))
		must(t, s.store(t.Context(), partition, numbered(1, 1)))
		expectUnsaved(t, s, false)
		if _, grown := usage(t, s); grown > size*5/4 || count(t, s, partition) != 2 {
			t.Errorf("the file has grown from %d to %d bytes, or has lost an item", size, grown)
		}
	}
}
