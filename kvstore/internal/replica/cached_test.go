package replica

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica/cache"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// newOverlay returns an overlay with a cache of its own, which the caller closes.
func newOverlay(t rapid.TB, cacheBytes int) *overlay {
	c, err := cache.New(cacheBytes)
	if err != nil {
		t.Fatal(err)
	}
	return &overlay{cache: c, owner: c.NewOwner()}
}

func (o *overlay) hasCached(key string) bool {
	_, ok, _ := o.cached([]byte(key), command.Want{})
	return ok
}

// frozenTable is a table of an overlay, with the LSN of its last entry.
type frozenTable struct {
	table   *table
	through int
}

// Entries are committed, stored and pruned while reads pass through overlay,
// cache and storage. Each read must return a state that was the newest one at
// some time since it began. A write adds its key to the cache only on a primary,
// and a deletion removes it.
func TestReadsThroughTheCache(t *testing.T) {
	keys := []string{"a", "b"}
	rapid.Check(t, func(t *rapid.T) {
		type read struct {
			key    string
			since  int // index in the history of the newest state when it began
			before uint64
			item   command.Item
			next   int
		}
		var (
			o       = newOverlay(t, 4<<10)
			history = map[string][]command.Item{}
			log     [][]effect.Effect // by LSN, from 1
			applied int
			frozen  []frozenTable
			storage = map[string]command.Item{}
			reads   []*read
		)
		defer o.cache.Close()
		for _, key := range keys {
			history[key] = []command.Item{{}}
		}
		newest := func(key string) command.Item { return history[key][len(history[key])-1] }
		same := func(a, b command.Item) bool {
			return a.Found == b.Found && a.Version == b.Version && a.Expires == b.Expires && string(a.Data) == string(b.Data)
		}
		key := func(t *rapid.T) string { return rapid.SampledFrom(keys).Draw(t, "key") }
		// write appends the next entry to the log, and the new states of its
		// keys to the history.
		write := func(t *rapid.T) partition.Position {
			at := partition.Position{Epoch: 1, LSN: uint64(len(log) + 1)}
			var ops []effect.Effect
			for range rapid.IntRange(1, 3).Draw(t, "operations") {
				w := effect.Effect{Kind: effect.Delete, Key: []byte(key(t))}
				if rapid.Bool().Draw(t, "set") {
					w.Kind, w.Value = effect.Set, rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "value")
					w.Expires = rapid.Uint64Max(2).Draw(t, "expires")
				}
				ops = append(ops, w)
			}
			log = append(log, ops)
			last := map[string]command.Item{} // states in the middle of an entry are never visible
			for _, w := range ops {
				last[string(w.Key)] = command.ItemOf(w, at)
			}
			for key, item := range last {
				history[key] = append(history[key], item)
			}
			return at
		}
		store := func(through int) {
			for ; applied < through; applied++ {
				for _, w := range log[applied] {
					storage[string(w.Key)] = command.ItemOf(w, partition.Position{Epoch: 1, LSN: uint64(applied + 1)})
				}
			}
		}
		freeze := func() {
			if t := o.freeze(time.Now()); t != nil {
				frozen = append(frozen, frozenTable{t, len(log)})
			}
		}
		// prune removes the oldest table if it is stored.
		prune := func(t *rapid.T) {
			if len(frozen) == 0 || frozen[0].through > applied {
				return
			}
			primary := rapid.Bool().Draw(t, "primary")
			var kept []bool
			for _, key := range keys {
				want := o.hasCached(key)
				if c, written := frozen[0].table.keys[key]; written {
					want = c.kind == effect.Set && (want || primary)
				}
				kept = append(kept, want)
			}
			o.stored(frozen[0].table, primary)
			frozen = frozen[1:]
			for i, key := range keys {
				if o.hasCached(key) != kept[i] {
					t.Fatalf("%s is cached after a table was removed: %v, want %v", key, !kept[i], kept[i])
				}
			}
		}
		finish := func(r *read) {
			if states := history[r.key][r.since:]; !slices.ContainsFunc(states, func(i command.Item) bool { return same(i, r.item) }) {
				t.Fatalf("%s was read as %+v, has been %+v since", r.key, r.item, states)
			}
		}
		begin := func(key string) *read {
			return &read{key: key, since: len(history[key]) - 1}
		}
		// step executes the next step of a read, and reports whether the read
		// has ended.
		step := func(r *read) bool {
			ok := false
			switch r.next++; r.next {
			case 1:
				r.item, ok = o.item([]byte(r.key))
			case 2:
				r.item, ok, r.before = o.cached([]byte(r.key), command.Want{Value: true})
			case 3:
				r.item = storage[r.key]
			case 4:
				o.keep([]byte(r.key), r.item, r.before)
				ok = true
			}
			if ok {
				finish(r)
			}
			return ok
		}
		t.Repeat(map[string]func(*rapid.T){
			"commit": func(t *rapid.T) {
				at := write(t)
				o.add(at, 1, log[at.LSN-1])
			},
			"freeze": func(*rapid.T) { freeze() },
			"store": func(t *rapid.T) {
				if len(frozen) > 0 {
					store(frozen[rapid.IntRange(0, len(frozen)-1).Draw(t, "through")].through)
				}
			},
			"prune": prune,
			"store and prune": func(t *rapid.T) {
				freeze()
				store(len(log))
				for len(frozen) > 0 {
					prune(t)
				}
			},
			"install a snapshot": func(t *rapid.T) {
				for range rapid.IntRange(0, 2).Draw(t, "entries that were not here") {
					write(t)
				}
				store(len(log))
				frozen = nil
				o.clear()
				if o.hasCached(keys[0]) || o.hasCached(keys[1]) {
					t.Fatal("something of before is kept")
				}
			},
			"read": func(t *rapid.T) {
				for r := begin(key(t)); !step(r); {
				}
			},
			"begin a read": func(t *rapid.T) {
				reads = append(reads, begin(key(t)))
			},
			"go on with a read": func(t *rapid.T) {
				if len(reads) == 0 {
					t.Skip("there is none")
				}
				i := rapid.IntRange(0, len(reads)-1).Draw(t, "read")
				if step(reads[i]) {
					reads = slices.Delete(reads, i, i+1)
				}
			},
			"": func(t *rapid.T) {
				for _, key := range keys {
					if _, ok := o.item([]byte(key)); ok {
						continue
					}
					if got, ok, _ := o.cached([]byte(key), command.Want{Value: true}); ok && !same(got, newest(key)) {
						t.Fatalf("%s is cached as %+v, want %+v", key, got, newest(key))
					}
				}
			},
		})
	})
}

// Readers run at the same time as commits, prunes and evictions. They must
// never get a value that was overwritten before they began. Every fifth write
// of a key deletes it. The other writes store their number as the expiry.
func TestReadersBesidePrunes(t *testing.T) {
	const (
		writes  = 30_000
		deletes = 5
	)
	type register struct {
		key             []byte
		begun, answered atomic.Uint64
	}
	registers := []*register{{key: []byte("a")}, {key: []byte("b")}, {key: []byte("c")}}
	var (
		o       = newOverlay(t, 512)
		others  = o.cache.NewOwner()
		storage sync.Map
		over    atomic.Bool
		cached  atomic.Uint64
		wg      sync.WaitGroup
	)
	defer o.cache.Close()
	type entry struct {
		at    partition.Position
		ops   []effect.Effect
		table *table // ends with this entry
	}
	log := make(chan entry, 8)
	wg.Go(func() {
		defer close(log)
		for i := range uint64(writes) {
			r := registers[i/2%uint64(len(registers))]
			n := r.begun.Add(1)
			w := effect.Effect{Kind: effect.Set, Key: r.key, Value: []byte("v"), Expires: n}
			if n%deletes == 0 {
				w = effect.Effect{Kind: effect.Delete, Key: r.key}
			}
			e := entry{partition.Position{Epoch: 1, LSN: i + 1}, []effect.Effect{w}, nil}
			o.add(e.at, 1, e.ops)
			if i%3 != 0 {
				e.table = o.freeze(time.Now())
			}
			r.answered.Store(n)
			log <- e
			if seen := cached.Load(); i%8 == 0 {
				for cached.Load() < seen+4 && !t.Failed() {
					runtime.Gosched()
				}
			}
		}
	})
	wg.Go(func() {
		defer over.Store(true)
		for e := range log {
			for _, w := range e.ops {
				storage.Store(string(w.Key), command.ItemOf(w, e.at))
			}
			if e.table != nil {
				o.stored(e.table, e.at.LSN%2 == 0)
			}
		}
	})
	read := func(key []byte) command.Item {
		if item, ok := o.item(key); ok {
			return item
		}
		item, ok, before := o.cached(key, command.Want{Value: true})
		if ok {
			cached.Add(1)
			return item
		}
		if stored, ok := storage.Load(string(key)); ok {
			item = stored.(command.Item)
		}
		runtime.Gosched() // as if the storage were slow
		o.keep(key, item, before)
		return item
	}
	for range 3 {
		wg.Go(func() {
			for !over.Load() {
				runtime.Gosched()
				o.cache.Put(others, []byte{byte(rand.IntN(256))}, cache.Item{})
				r := registers[rand.IntN(len(registers))]
				oldest := r.answered.Load()
				item := read(r.key)
				newest := r.begun.Load()
				right := newest/deletes*deletes >= oldest // there was a deletion between them, or no write yet
				if item.Found {
					right = item.Expires >= oldest && item.Expires <= newest
				}
				if !right {
					t.Errorf("%s was read as %+v between the writes %d and %d", r.key, item, oldest, newest)
					return
				}
			}
		})
	}
	wg.Wait()
}
