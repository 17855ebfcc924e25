package storage

import (
	"fmt"
	"testing"
	"unsafe"

	"pgregory.net/rapid"
)

func mustNew(t rapid.TB, buckets int) *recentCache[int] {
	r, err := newRecentCache[int](buckets * int(unsafe.Sizeof(bucket[int]{})))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (c *recentCache[T]) size() (keys, buckets int) {
	for i := range c.shards {
		keys += c.shards[i].keys
		buckets += len(c.shards[i].buckets)
	}
	return keys, buckets
}

func TestRecentForgetsButIsNeverWrong(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, last := mustNew(t, 2), map[string]int{}
		defer r.Close()
		for i := range rapid.IntRange(1, 60).Draw(t, "puts") {
			key := fmt.Sprint(rapid.IntRange(1, 20).Draw(t, "key"))
			if rapid.IntRange(0, 4).Draw(t, "remove") == 4 {
				r.Remove(r.Fingerprint([]byte(key)))
				last[key] = 0 // no item has this number
				continue
			}
			last[key] = i + 1
			r.Put(r.Fingerprint([]byte(key)), last[key])
			if item, known := r.Get(r.Fingerprint([]byte(key))); !known || item != last[key] {
				t.Fatalf("%s is %+v, %t, right after it was written", key, item, known)
			}
		}
		kept := 0
		for key, want := range last {
			item, known := r.Get(r.Fingerprint([]byte(key)))
			if known && item != want {
				t.Fatalf("%s is %+v, want %+v", key, item, want)
			}
			if known {
				kept++
			}
		}
		if counted, _ := r.size(); kept != counted {
			t.Fatalf("%d keys are kept, and %d counted", kept, counted)
		}
		r.Clear()
		for key := range last {
			if _, known := r.Get(r.Fingerprint([]byte(key))); known {
				t.Fatalf("%s is known after the cache was cleared", key)
			}
		}
	})
}

func TestRecentKeepsItsItemsWhileItGrows(t *testing.T) {
	const keys = 50 * firstBuckets * maxShards
	r := mustNew(t, keys)
	defer r.Close()
	for i := range keys {
		r.Put(r.Fingerprint(fmt.Append(nil, i)), i)
	}
	kept := 0
	for i := range keys {
		item, known := r.Get(r.Fingerprint(fmt.Append(nil, i)))
		if known && item != i {
			t.Fatalf("key %d has the item %d", i, item)
		}
		if known {
			kept++
		}
	}
	if _, buckets := r.size(); buckets > keys/3 || kept < keys*9/10 {
		t.Errorf("%d buckets have %d of %d keys", buckets, kept, keys)
	}
}
