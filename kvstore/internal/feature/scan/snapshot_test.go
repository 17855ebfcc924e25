package scan

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// For each key with the prefix, a scan shows the newest write, whether it is in
// memory or in the storage.
func TestScanMergesOverlayAndStorage(t *testing.T) {
	store, err := storage.Open(storage.Options{Dir: testdisk.TempDir(t), StoreID: "store"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	}()
	next := uint32(0)
	keys := rapid.SampledFrom([]string{"a", "aa", "ab", "ab\x00", "b", "ba", "\xff", "\xff\xff"})
	rapid.Check(t, func(t *rapid.T) {
		next++
		over := map[string]storage.Write{}
		model := map[string]string{}
		stored := rapid.IntRange(0, 10).Draw(t, "stored")
		for lsn := range uint64(stored + rapid.IntRange(0, 10).Draw(t, "not stored")) {
			// 1 is a space of the store itself.
			key := rapid.SampledFrom([]string{"\x00", "\x00", "\x01", "\x11", "\x1f"}).Draw(t, "space") + keys.Draw(t, "key")
			w := effect.Effect{Kind: effect.Delete, Key: []byte(key)}
			delete(model, key)
			if rapid.IntRange(0, 2).Draw(t, "set") > 0 {
				w.Kind, w.Value = effect.Set, bytes.Repeat(fmt.Append(nil, lsn), rapid.SampledFrom([]int{1, 100}).Draw(t, "length"))
				model[key] = string(w.Value)
			}
			at := partition.Position{Epoch: 1, LSN: lsn + 1}
			if lsn < uint64(stored) {
				if err := store.Apply([]storage.Batch{{Partition: next, Through: at, Writes: []storage.Write{{Effect: w, Epoch: 1, LSN: at.LSN}}}}); err != nil {
					t.Fatal(err)
				}
			} else {
				over[key] = storage.Write{Effect: w, Epoch: 1, LSN: at.LSN}
			}
		}
		prefix := rapid.SampledFrom([]string{"", "a", "ab", "b", "\xff", "c"}).Draw(t, "prefix")
		database := rapid.SampledFrom([]int{0, 1, 15, kvwire.AllDatabases, kvwire.AllDatabases}).Draw(t, "database")
		maps.DeleteFunc(model, func(stored, _ string) bool {
			in, key, ok := command.SplitKey([]byte(stored))
			return !ok || !strings.HasPrefix(string(key), prefix) || database != in && database != kvwire.AllDatabases
		})
		snapshot, err := store.ReadSnapshot(next)
		if err != nil {
			t.Fatal(err)
		}
		defer snapshot.Close()
		var recent []storage.Write
		for _, key := range slices.Sorted(maps.Keys(over)) {
			recent = append(recent, over[key])
		}
		s := &scan{snapshot: replica.NewSnapshot(snapshot, recent), database: database, prefix: []byte(prefix)}
		limit, from := rapid.IntRange(1, 4).Draw(t, "limit"), command.StoredKey(max(0, database), []byte(prefix))
		keysOnly := rapid.Bool().Draw(t, "keys only")
		var got []string
		for from != nil {
			var items []api.ScanItem
			var err error
			if items, from, err = s.page(t.Context(), from, limit, keysOnly); err != nil || len(items) > limit || from != nil && len(items) == 0 {
				t.Fatalf("%+v, %q, %v", items, from, err)
			}
			for _, i := range items {
				i.Key = command.StoredKey(i.Database, i.Key)
				if keysOnly && i.Value != nil || !keysOnly && string(i.Value) != model[string(i.Key)] {
					t.Fatalf("%q is %q, want %q", i.Key, i.Value, model[string(i.Key)])
				}
				got = append(got, string(i.Key))
			}
		}
		if want := slices.Sorted(maps.Keys(model)); !slices.Equal(got, want) {
			t.Fatalf("%q, want %q", got, want)
		}
	})
}
