package replica

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// The overlay contains the newest write of every key, until they are stored.
func TestOverlayHoldsWhatTheStorageLacks(t *testing.T) {
	keys := rapid.SampledFrom([]string{"a", "b", "c", "d"})
	rapid.Check(t, func(t *rapid.T) {
		type write struct {
			at partition.Position
			op effect.Effect
		}
		var (
			o      = newOverlay(t, 1)
			writes []write
			lsn    uint64
			frozen []*table
		)
		defer o.cache.Close()
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				lsn++
				at := partition.Position{Epoch: 1 + lsn/5, LSN: lsn}
				var ops []effect.Effect
				for range rapid.IntRange(0, 3).Draw(t, "operations") {
					w := effect.Effect{Kind: effect.Delete, Key: []byte(keys.Draw(t, "key"))}
					if rapid.Bool().Draw(t, "set") {
						w.Kind, w.Value = effect.Set, rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "value")
					}
					ops = append(ops, w)
					writes = append(writes, write{at, w})
				}
				o.add(at, 1, ops)
			},
			"freeze": func(*rapid.T) {
				if t := o.freeze(time.Now()); t != nil {
					frozen = append(frozen, t)
				}
			},
			"store": func(t *rapid.T) {
				if len(frozen) == 0 {
					t.Skip("nothing is frozen")
				}
				b := frozen[0].batch(1)
				last := map[string]write{}
				for len(writes) > 0 && writes[0].at.LSN <= b.Through.LSN {
					last[string(writes[0].op.Key)] = writes[0]
					writes = writes[1:]
				}
				if len(b.Writes) != len(last) {
					t.Fatalf("the batch has %d writes of %d keys", len(b.Writes), len(last))
				}
				size := int64(0)
				for _, w := range b.Writes {
					want := last[string(w.Effect.Key)]
					if w.LSN != want.at.LSN || w.Effect.Kind != want.op.Kind || string(w.Effect.Value) != string(want.op.Value) {
						t.Fatalf("the batch has %+v, want %+v", w, want)
					}
					size += o.limits.Cost(len(w.Effect.Key), len(w.Effect.Value))
				}
				if size != frozen[0].size {
					t.Fatalf("the table has size %d, its writes %d", frozen[0].size, size)
				}
				o.stored(frozen[0], false)
				frozen = frozen[1:]
			},
			"clear": func(*rapid.T) {
				o.clear()
				writes, frozen = nil, nil
			},
			"": func(t *rapid.T) {
				newest := map[string]write{}
				for _, w := range writes {
					newest[string(w.op.Key)] = w
				}
				for _, key := range []string{"a", "b", "c", "d"} {
					want, there := newest[key]
					got, ok := o.item([]byte(key))
					set := want.op.Kind == effect.Set
					if ok != there || ok && (got.Found != set || string(got.Data) != string(want.op.Value) || set && got.Version != want.at) {
						t.Fatalf("get(%s) = %+v, %v, want %+v, %v", key, got, ok, want, there)
					}
				}
			},
		})
	})
}
