package storage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Badger endlessly retries a flush to a directory that no longer exists. Close
// must return anyway, because the log of the node still has the data.
func TestCloseWithoutDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "data")
		s, err := Open(Options{Dir: dir, StoreID: "s"})
		if err != nil {
			t.Fatal(err)
		}
		write := Write{Effect: effect.Effect{Kind: effect.Set, Key: []byte("k"), Value: []byte("v")}, Epoch: 1, LSN: 1}
		if err := s.Apply([]Batch{{Partition: 1, Through: partition.Position{Epoch: 1, LSN: 1}, Writes: []Write{write}}}); err != nil {
			t.Fatal(err)
		}
		away := dir + ".away"
		if err := os.Rename(dir, away); err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); !errors.Is(err, ErrCloseTimeout) {
			t.Errorf("Close returned %v, want %v", err, ErrCloseTimeout)
		}
		// When the directory exists again, Badger's remaining goroutines end.
		if err := os.Rename(away, dir); err != nil {
			t.Fatal(err)
		}
		<-s.closed
	})
}
