package boltstorage

import (
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
)

func TestASealBreaksWithAnyOtherWriter(t *testing.T) {
	items := []clusterkit.Item{{Key: "key", Value: []byte("value"), Version: clusterkit.Version{Epoch: 1, Counter: 1}}}
	use := func(t *testing.T, path string, f func(*Store)) {
		s, err := Open(path, PurgeTombstones)
		must(t, err)
		f(s)
		must(t, s.Close())
	}
	for name, tt := range map[string]struct {
		meanwhile func(t *testing.T, path string)
		want      string
	}{
		"nothing": {func(*testing.T, string) {}, "first"},
		"a reader": {func(t *testing.T, path string) {
			use(t, path, func(s *Store) {
				must(t, s.Storage().Read(t.Context(), "partition-0", "", 1, func(clusterkit.Item) bool { return true }))
			})
		}, "first"},
		"a Store without the seal": {func(t *testing.T, path string) {
			use(t, path, func(s *Store) { must(t, s.Storage().Store(t.Context(), "partition-0", items)) })
		}, ""},
		"bbolt itself": {func(t *testing.T, path string) {
			db, err := bbolt.Open(path, 0o600, nil)
			must(t, err)
			must(t, db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket(bucketName("partition-0")) }))
			must(t, db.Close())
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "items.db")
			swap := func(s *Store, next, want string) {
				previous, err := s.SwapSeal(t.Context(), next)
				must(t, err)
				if previous != want {
					t.Errorf("the seal before %q is %q, want %q", next, previous, want)
				}
			}
			use(t, path, func(s *Store) {
				swap(s, "first", "")
				must(t, s.Storage().Store(t.Context(), "partition-0", items))
				must(t, s.Storage().Store(t.Context(), "partition-1", items))
				must(t, s.Storage().Delete(t.Context(), "partition-1"))
			})
			tt.meanwhile(t, path)
			use(t, path, func(s *Store) { swap(s, "second", tt.want) })
		})
	}
}
