package db_test

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

// expectMany reads keys whose values are their names.
func (w *world) expectMany(nodeID string, keys []string) {
	w.t.Helper()
	items, err := w.db(nodeID).ReadMany(w.t.Context(), keys...)
	w.must(err)
	for _, key := range keys {
		if item := items[key]; item.Key != key || string(item.Value) != key {
			w.t.Fatalf("got %+v for %s", item, key)
		}
	}
}

func TestReadManyReturnsTheKeysThatExist(t *testing.T) {
	inWorld(t, setup{partitions: 4, replicas: 2}, func(w *world) {
		w.fill(3)
		w.must(w.remove("node-1", keyOf(1)))
		for _, id := range w.IDs() {
			items, err := w.db(id).ReadMany(w.t.Context(), keyOf(0), keyOf(1), keyOf(2), keyOf(0), "absent")
			if err != nil || len(items) != 2 || string(items[keyOf(2)].Value) != keyOf(2) {
				w.t.Errorf("%s has returned %v, %v", id, items, err)
			}
		}
		w.expectMany("node-1", nil)
		_, err := w.db("node-1").ReadMany(w.t.Context(), keyOf(0), "")
		w.fails(err, clusterkit.ErrRefused, "the key is empty")
		_, err = w.db("node-1").ReadMany(w.t.Context(), strings.Repeat("k", 33<<20))
		w.fails(err, clusterkit.ErrRefused, "use a shorter key")
	})
}

func TestReadManyTakesOneRoundTripAndFailsAsAWhole(t *testing.T) {
	inWorld(t, setup{partitions: 16, replicas: 1}, func(w *world) {
		w.fill(4000)
		w.expectMany("node-1", keysBetween(0, 4000))
		read := func() { w.expectMany("node-1", keysBetween(0, 500)) }
		w.RoundTrips(read) // it opens the connections
		if trips := w.RoundTrips(read); trips != 1 {
			w.t.Errorf("500 keys took %d round trips", trips)
		}
		w.Kill("node-3")
		_, err := w.db("node-1").ReadMany(w.t.Context(), keysBetween(0, 500)...)
		w.fails(err, clusterkit.ErrUnavailable, "node-3")
	})
}

func TestReadManyOutlastsAFailover(t *testing.T) {
	inWorld(t, setup{partitions: 6, replicas: 2}, func(w *world) {
		w.fill(100)
		w.Kill("node-3")
		w.expectMany("node-1", keysBetween(0, 100))
	})
}

func TestReadsOfLargeValuesLeaveTheSharedConnection(t *testing.T) {
	inWorld(t, setup{replicas: 1}, func(w *world) {
		primary := w.Map().Partitions[0].Primary
		caller := "node-1"
		if primary == caller {
			caller = "node-2"
		}
		w.must(w.put(primary, "largest", strings.Repeat("v", 32<<20-len("largest"))))
		w.expect(caller, "absent", "")
		if value := w.get(caller, "largest"); len(value) != 32<<20-len("largest") {
			w.t.Errorf("the value has %d bytes", len(value))
		}

		keys := keysBetween(0, 40)
		for _, key := range keys {
			w.must(w.put(primary, key, strings.Repeat("v", 100<<10)))
		}
		items, err := w.db(caller).ReadMany(w.t.Context(), keys...)
		if err != nil || len(items) != len(keys) {
			w.t.Errorf("got %d items, %v", len(items), err)
		}
	})
}
