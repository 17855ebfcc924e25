package clusterkit_test

import (
	"context"
	"fmt"
	"log"
	"maps"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit"
)

// This lists the orders of one customer, and then continues a scan after a key, as the next page of a
// list would. The keys need no hash tag, although they are in different partitions.
func ExampleRange() {
	ck, end := newNode()
	defer end()
	db := clusterkit.NewDB(ck, mapStorage())
	if err := ck.Start(); err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	err := db.Write(ctx,
		clusterkit.Item{Key: "orders/ann/1", Value: []byte("tea")},
		clusterkit.Item{Key: "orders/ann/2", Value: []byte("rice")},
		clusterkit.Item{Key: "orders/bob/1", Value: []byte("salt")},
	)
	if err != nil {
		log.Fatal(err)
	}

	for item, err := range db.Scan(ctx, clusterkit.Range{Prefix: "orders/ann/"}) {
		if err != nil {
			log.Fatal(err) // the list is incomplete
		}
		fmt.Println(item.Key, string(item.Value))
	}

	for item, err := range db.Scan(ctx, clusterkit.Range{Prefix: "orders/", After: "orders/ann/2"}) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("next page:", item.Key)
	}
	// Output:
	// orders/ann/1 tea
	// orders/ann/2 rice
	// next page: orders/bob/1
}

// mapStorage returns a storage for a few items in memory. A real one seeks, and does not sort for each read.
func mapStorage() clusterkit.Storage {
	var mu sync.Mutex
	partitions := map[string]map[string]clusterkit.Item{}
	return clusterkit.Storage{
		Read: func(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
			mu.Lock()
			defer mu.Unlock()
			held := partitions[partitionID]
			for _, key := range slices.Sorted(maps.Keys(held)) {
				if key > after && !yield(held[key]) {
					break
				}
			}
			return nil
		},
		Store: func(_ context.Context, partitionID string, items []clusterkit.Item) error {
			mu.Lock()
			defer mu.Unlock()
			if partitions[partitionID] == nil {
				partitions[partitionID] = map[string]clusterkit.Item{}
			}
			held := partitions[partitionID]
			for _, item := range items {
				if !held[item.Key].Version.After(item.Version) {
					held[item.Key] = item
				}
			}
			return nil
		},
		Delete: func(_ context.Context, partitionID string) error {
			mu.Lock()
			defer mu.Unlock()
			delete(partitions, partitionID)
			return nil
		},
	}
}
