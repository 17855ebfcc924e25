package boltstorage

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit"
)

// keysAtSegmentEnds draws keys that share long prefixes, and differ around the end of a segment.
var keysAtSegmentEnds = rapid.Custom(func(t *rapid.T) string {
	stem := rapid.SampledFrom([]int{0, segmentBytes - 2, segmentBytes, 2*segmentBytes - 1}).Draw(t, "stem")
	tail := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'k', 0xff}), 1, 3).Draw(t, "tail")
	return strings.Repeat("k", stem) + string(tail)
})

func TestATreeBehavesLikeASortedMap(t *testing.T) {
	s := open(t, newPath(t), PurgeTombstones)
	ctx := t.Context()
	rapid.Check(t, func(t *rapid.T) {
		check := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		check(s.delete(ctx, partition))
		model := map[string][]byte{}
		for step := range rapid.IntRange(1, 8).Draw(t, "steps") {
			var batch []clusterkit.Item
			for range rapid.IntRange(1, 4).Draw(t, "items") {
				key := keysAtSegmentEnds.Draw(t, "key")
				if len(model) > 0 && rapid.Bool().Draw(t, "existing") {
					key = rapid.SampledFrom(slices.Sorted(maps.Keys(model))).Draw(t, "existing key")
				}
				size := rapid.SampledFrom([]int{0, 1, largeRecordBytes}).Draw(t, "size")
				written := item(key, strings.Repeat(string(rune('a'+step)), size), uint64(step))
				written.Deleted = rapid.Bool().Draw(t, "deleted")
				batch = append(batch, written)
				model[key] = written.Value
				if written.Deleted {
					delete(model, key)
				}
			}
			check(s.store(ctx, partition, batch))

			for _, after := range []string{"", batch[0].Key, keysAtSegmentEnds.Draw(t, "after")} {
				got, err := list(ctx, s, partition, after)
				check(err)
				want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(key string) bool { return key <= after })
				matches := func(got clusterkit.Item, key string) bool {
					return got.Key == key && bytes.Equal(got.Value, model[key])
				}
				if !slices.EqualFunc(got, want, matches) {
					t.Fatalf("%d items follow a cursor of %d bytes, and differ from the %d of the model", len(got), len(after), len(want))
				}
			}
		}
	})
}

func TestAPurgedLongKeyLeavesNoSubtree(t *testing.T) {
	s := open(t, newPath(t), PurgeTombstones)
	long := item(strings.Repeat("k", 3*segmentBytes), "value", 1)
	must(t, s.store(t.Context(), partition, []clusterkit.Item{long}))
	long.Deleted = true
	must(t, s.store(t.Context(), partition, []clusterkit.Item{long}))
	must(t, s.file.view(func(tx *bbolt.Tx) error {
		if name, _ := tx.Bucket(bucketName(partition)).Cursor().First(); name != nil {
			t.Errorf("an entry of %d bytes is left", len(name))
		}
		return nil
	}))
}

func TestAWriteDoesNotRewriteALargeNeighbor(t *testing.T) {
	const large = 4 << 20
	s := open(t, newPath(t), PurgeTombstones)
	must(t, s.store(t.Context(), partition, []clusterkit.Item{item("a", strings.Repeat("v", large), 1)}))
	must(t, s.store(t.Context(), partition, []clusterkit.Item{item("b", "small", 1)}))
	if _, size := usage(t, s); size > large*3/2 {
		t.Errorf("the file uses %d bytes, so it has a second copy of the large value", size)
	}
}
