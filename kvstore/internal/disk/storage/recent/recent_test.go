package recent

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

func TestRecentForgetsButIsNeverWrong(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, last := New[int](2), map[string]int{}
		for i := range rapid.IntRange(1, 60).Draw(t, "puts") {
			key := fmt.Sprint(rapid.IntRange(1, 20).Draw(t, "key"))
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
		if all := len(r.sets) * len(r.sets[0]); kept > all || len(last) >= all*2 && kept < len(r.sets[0]) {
			t.Fatalf("%d of %d keys are kept", kept, len(last))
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
	const sets = 20 * firstSets
	r := New[int](sets)
	for i := range sets {
		r.Put(r.Fingerprint(fmt.Append(nil, i)), i)
	}
	kept := 0
	for i := range sets {
		item, known := r.Get(r.Fingerprint(fmt.Append(nil, i)))
		if known && item != i {
			t.Fatalf("key %d has the item %d", i, item)
		}
		if known {
			kept++
		}
	}
	if len(r.sets) != sets || kept < sets*9/10 {
		t.Errorf("%d buckets have %d of %d keys", len(r.sets), kept, sets)
	}
}
