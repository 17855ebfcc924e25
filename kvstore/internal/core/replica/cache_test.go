package replica

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// has reports whether the cache contains a key, without counting as a use of
// it.
func (c *cache) has(owner uint64, key string) bool {
	s, h := c.place(owner, maphash.String(c.seed, key))
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := s.items[h]
	return kept != nil && kept.owner == owner && kept.key == key
}

// The cache returns the last value that was put for a key, or nothing. It never
// exceeds its size.
func TestCacheForgetsButNeverLies(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const limit = 4 * (cachedOverhead + 10)
		c := newCache(cacheShards * limit)
		type place struct {
			owner uint64
			key   string
		}
		put := map[place]string{}
		draw := func(t *rapid.T) place {
			return place{rapid.Uint64Range(1, 2).Draw(t, "owner"), fmt.Sprint(rapid.IntRange(0, 39).Draw(t, "key"))}
		}
		drawData := func(t *rapid.T) string {
			length := rapid.OneOf(rapid.IntRange(0, limit/2), rapid.IntRange(0, 2*limit)).Draw(t, "length")
			return strings.Repeat(rapid.StringMatching("[a-z]").Draw(t, "letter"), length)
		}
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				at, data := draw(t), drawData(t)
				c.put(at.owner, []byte(at.key), command.Item{Found: true, Data: []byte(data)})
				put[at] = data
			},
			"update": func(t *rapid.T) {
				at, data := draw(t), drawData(t)
				had := c.has(at.owner, at.key)
				memory := []byte(data)
				c.update(at.owner, at.key, command.Item{Found: true, Data: memory})
				clear(memory)
				if !had && c.has(at.owner, at.key) {
					t.Fatalf("update(%v) has brought the key in", at)
				}
				if had {
					put[at] = data
				}
			},
			"get": func(t *rapid.T) {
				at := draw(t)
				want, known := put[at]
				if got, ok := c.get(at.owner, []byte(at.key)); ok && (!known || string(got.Data) != want) {
					t.Fatalf("get(%v) = %q, want %q (put: %v)", at, got.Data, want, known)
				}
			},
			"": func(t *rapid.T) {
				for i := range c.shards {
					s := &c.shards[i]
					size := 0
					for j, kept := range s.ring {
						if size += kept.size(); kept.place != j || s.items[kept.hash] != kept {
							t.Fatalf("shard %d has %q at %d, in its place %d", i, kept.key, j, kept.place)
						}
					}
					if size != s.size || size > limit || len(s.items) != len(s.ring) {
						t.Fatalf("shard %d has %d bytes in %d items, says %d in %d, may have %d", i, size, len(s.ring), s.size, len(s.items), limit)
					}
				}
			},
		})
	})
}

func TestCacheSparesWhatIsAskedFor(t *testing.T) {
	c := newCache(cacheShards * 8 * (cachedOverhead + 1))
	hot := []byte("h")
	c.put(1, hot, command.Item{Found: true})
	for i := range 1000 {
		if _, ok := c.get(1, hot); !ok {
			t.Fatalf("it was forgotten after %d others", i)
		}
		c.put(1, fmt.Append(nil, i%10), command.Item{})
		c.put(2, fmt.Append(nil, i), command.Item{})
	}
}

// frozenTable is a table of an overlay, with the LSN of its last entry.
type frozenTable struct {
	table   *table
	through int
}

// Entries are committed, stored and pruned while reads pass through overlay,
// cache and storage. Each read must return a state that was the newest one at
// some time since it began. A write does not add a key to the cache or remove
// it.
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
			c       = newCache(1 << 20)
			o       = overlay{cache: c, owner: c.owner()}
			history = map[string][]command.Item{}
			log     [][]effect.Effect // by LSN, from 1
			applied int
			frozen  []frozenTable
			storage = map[string]command.Item{}
			reads   []*read
		)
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
		prune := func() {
			if len(frozen) == 0 || frozen[0].through > applied {
				return
			}
			var kept []bool
			for _, key := range keys {
				kept = append(kept, c.has(o.owner, key))
			}
			o.stored(frozen[0].table)
			frozen = frozen[1:]
			for i, key := range keys {
				if c.has(o.owner, key) != kept[i] {
					t.Fatalf("%s was kept before a table was removed: %v, now: %v", key, kept[i], !kept[i])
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
				r.item, ok, r.before = o.cached([]byte(r.key))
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
			"prune": func(*rapid.T) { prune() },
			"store and prune": func(*rapid.T) {
				freeze()
				store(len(log))
				for len(frozen) > 0 {
					prune()
				}
			},
			"install a snapshot": func(t *rapid.T) {
				for range rapid.IntRange(0, 2).Draw(t, "entries that were not here") {
					write(t)
				}
				store(len(log))
				frozen = nil
				o.clear()
				if c.has(o.owner, keys[0]) || c.has(o.owner, keys[1]) {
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
					if got, ok, _ := o.cached([]byte(key)); ok && !same(got, newest(key)) {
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
		c       = newCache(cacheShards * (cachedOverhead + 8))
		o       = overlay{cache: c, owner: c.owner()}
		others  = c.owner()
		storage sync.Map
		over    atomic.Bool
		cached  atomic.Uint64
		wg      sync.WaitGroup
	)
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
				o.stored(e.table)
			}
		}
	})
	read := func(key []byte) command.Item {
		if item, ok := o.item(key); ok {
			return item
		}
		item, ok, before := o.cached(key)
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
				c.put(others, []byte{byte(rand.IntN(256))}, command.Item{})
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
