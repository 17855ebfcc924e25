package main

import (
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/storagetest"
)

func TestMemoryFollowsTheContract(t *testing.T) {
	m := &memory{partitions: map[string][]*clusterkit.Item{}}
	storage := clusterkit.Storage{Read: m.read, Store: m.store, Delete: m.drop}
	options := storagetest.Options{PurgesTombstones: true, MaxValueBytes: maxValueBytes}
	if err := storagetest.TestStorage(t.Context(), storage, options); err != nil {
		t.Fatal(err)
	}
}
