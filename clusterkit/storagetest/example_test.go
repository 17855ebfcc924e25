package storagetest_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/storagetest"
)

// This storage is for a DB, so it may purge its tombstones.
func ExampleTestStorage() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	store, err := boltstorage.Open(filepath.Join(dir, "items.db"), boltstorage.PurgeTombstones)
	if err != nil {
		log.Fatal(err)
	}
	defer store.Close()

	options := storagetest.Options{PurgesTombstones: true, StoreAll: store.StoreAll}
	fmt.Println(storagetest.TestStorage(context.Background(), store.Storage(), options))
	// Output: <nil>
}

// This storage has no working Store.
func ExampleTestStorage_brokenRule() {
	storage := clusterkit.Storage{
		Read:   func(context.Context, string, string, int, func(clusterkit.Item) bool) error { return nil },
		Store:  func(context.Context, string, []clusterkit.Item) error { return nil },
		Delete: func(context.Context, string) error { return nil },
	}
	fmt.Println(storagetest.TestStorage(context.Background(), storage, storagetest.Options{}))
	// Output:
	// storagetest: broken rule "round trip": after a Store of one item, Read(partition-200) yielded 0 of 1 items, want {key "key", value "value", epoch 2, counter 3} next
	// 	fix: commit before Store returns, and keep Key, Value, and all 64 bits of Version.Epoch and Version.Counter. If after is empty, let Read begin at the first key
	// the remaining rules were not checked
}
