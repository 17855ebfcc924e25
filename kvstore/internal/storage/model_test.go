package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/layout"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

type modelPartition struct {
	position partition.Position
	values   map[string]Value
}

// differs describes how the store differs from the model, or returns "".
func differs(s *Store, model map[uint32]*modelPartition) string {
	if got, want := len(s.Checkpoints()), len(model); got != want {
		return fmt.Sprintf("%d partitions have data, want %d", got, want)
	}
	for id, want := range model {
		snap, err := s.Snapshot(id)
		if err != nil {
			return err.Error()
		}
		items, err := readAll(snap)
		c := snap.Checkpoint()
		snap.Close()
		if err != nil {
			return err.Error()
		}
		if c.Position != want.position || c.Sum.Count != uint64(len(want.values)) {
			return fmt.Sprintf("partition %d is at %+v, want %v", id, c, want.position)
		}
		var keys []string
		for _, item := range items {
			keys = append(keys, string(item.Key))
			w := want.values[string(item.Key)]
			if string(item.Data) != string(w.Data) || item.Epoch != w.Epoch || item.LSN != w.LSN {
				return fmt.Sprintf("partition %d has %q at %d.%d under %q, want %q", id, item.Data, item.Epoch, item.LSN, item.Key, w.Data)
			}
		}
		if !slices.Equal(keys, slices.Sorted(maps.Keys(want.values))) {
			return fmt.Sprintf("partition %d has keys %q", id, keys)
		}
		for _, key := range []string{"a", "b", "ba", "c", "\xff"} {
			v, err := s.Get(id, []byte(key))
			if w, ok := want.values[key]; ok != (err == nil) || string(v.Data) != string(w.Data) || !ok && !errors.Is(err, ErrNotFound) {
				return fmt.Sprintf("Get(%d, %q) = %q, %v", id, key, v.Data, err)
			}
		}
	}
	return ""
}

func TestStoreAgainstModel(t *testing.T) {
	root, runs := testdisk.TempDir(t), 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		dir := filepath.Join(root, fmt.Sprint(runs))
		defer func() { _ = os.RemoveAll(dir) }()
		opts := Options{Dir: dir, StoreID: "store", MemTableBytes: minMemTableBytes, ValueFileBytes: 16 << 10}
		if rapid.Bool().Draw(t, "forgets") {
			opts.RecentBytes = 1
		}
		s, err := Open(opts)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = s.Close() }()

		model := map[uint32]*modelPartition{}
		anyPartition := rapid.Uint32Range(1, 3)
		key := rapid.SampledFrom([]string{"a", "b", "ba", "c", "\xff"})
		get := func(id uint32) *modelPartition {
			if model[id] == nil {
				model[id] = &modelPartition{values: map[string]Value{}}
			}
			return model[id]
		}
		t.Repeat(map[string]func(*rapid.T){
			"apply": func(t *rapid.T) {
				var batches []Batch
				for range rapid.IntRange(1, 3).Draw(t, "batches") {
					b := Batch{Partition: anyPartition.Draw(t, "partition")}
					p := get(b.Partition)
					for range rapid.IntRange(0, 5).Draw(t, "writes") {
						w := Write{Effect: effect.Effect{Kind: effect.Delete, Key: []byte(key.Draw(t, "key"))}, Epoch: 1, LSN: p.position.LSN + 1}
						delete(p.values, string(w.Effect.Key))
						if rapid.IntRange(0, 2).Draw(t, "set") > 0 {
							w.Effect.Kind, w.Effect.Value = effect.Set, []byte(rapid.StringN(0, 20, 40).Draw(t, "value"))
							if rapid.Bool().Draw(t, "large") {
								w.Effect.Value = bytes.Repeat(append(w.Effect.Value, 'x'), layout.LargeValue)[:layout.LargeValue+len(w.Effect.Value)]
							}
							w.Effect.Expires = rapid.Uint64().Draw(t, "expires")
							p.values[string(w.Effect.Key)] = Value{Data: w.Effect.Value, Epoch: 1, LSN: w.LSN, Expires: w.Effect.Expires}
						}
						if rapid.Bool().Draw(t, "ends the entry") {
							p.position = partition.Position{Epoch: 1, LSN: w.LSN}
						}
						b.Writes = append(b.Writes, w)
					}
					p.position = partition.Position{Epoch: 2, LSN: p.position.LSN + 1}
					b.Through = p.position
					batches = append(batches, b)
				}
				if err := s.Apply(batches); err != nil {
					t.Fatal(err)
				}
			},
			"load": func(t *rapid.T) {
				id := anyPartition.Draw(t, "partition")
				l, err := s.Load(id, Origin{Base: partition.Position{Epoch: 3, LSN: rapid.Uint64Range(1, 100).Draw(t, "base")}})
				if err != nil {
					t.Fatal(err)
				}
				values := map[string]Value{}
				for _, k := range slices.Sorted(maps.Keys(get(id).values)) {
					if rapid.Bool().Draw(t, "keep") {
						values[k] = Value{Data: []byte("loaded"), Epoch: 5, LSN: 5}
						if rapid.Bool().Draw(t, "large") {
							values[k] = Value{Data: bytes.Repeat([]byte("loaded"), layout.LargeValue), Epoch: 5, LSN: 5}
						}
						if err := l.Add([]Item{{Key: []byte(k), Value: values[k]}}); err != nil {
							t.Fatal(err)
						}
					}
				}
				if _, known := s.Checkpoint(id); !known {
					delete(model, id)
				}
				if rapid.Bool().Draw(t, "abort") {
					l.Abort()
					return
				}
				l.load.origin.Sum = l.loaded.Sum
				if err := l.Commit(); err != nil {
					t.Fatal(err)
				}
				model[id] = &modelPartition{l.Origin().Base, values}
			},
			"drop": func(t *rapid.T) {
				id := anyPartition.Draw(t, "partition")
				if err := s.Drop(id); err != nil {
					t.Fatal(err)
				}
				delete(model, id)
			},
			"reopen": func(t *rapid.T) {
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				// Values must stay readable, whatever the threshold was when they were written.
				opts.LargeValue = rapid.SampledFrom([]layout.Threshold{layout.LargeValue, maxLargeValue}).Draw(t, "threshold")
				if s, err = Open(opts); err != nil {
					t.Fatal(err)
				}
			},
			"": func(t *rapid.T) {
				if diff := differs(s, model); diff != "" {
					t.Fatal(diff)
				}
			},
		})
	})
}
