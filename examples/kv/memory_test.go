package main

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
)

func TestReadYieldsTheKeysAfterTheCursor(t *testing.T) {
	m := &memory{partitions: map[string][]*clusterkit.Item{}}
	_ = m.store(t.Context(), "p", []clusterkit.Item{{Key: "d"}, {Key: "b"}, {Key: "c"}, {Key: "f"}, {Key: "a"}, {Key: "d"}, {Key: "c", Deleted: true}, {Key: "e", Deleted: true}})
	for after, want := range map[string]string{"": "abd", "a": "bdf", "c": "df", "f": ""} {
		var keys strings.Builder
		_ = m.read(t.Context(), "p", after, 3, func(item clusterkit.Item) bool {
			keys.WriteString(item.Key)
			return keys.Len() < 3
		})
		if keys.String() != want {
			t.Errorf("after %q come %q, want %q", after, keys.String(), want)
		}
	}
}

func TestLateCopyKeepsTheNewerWrite(t *testing.T) {
	m := &memory{partitions: map[string][]*clusterkit.Item{}}
	store := func(value string, epoch, counter uint64) {
		item := clusterkit.Item{Key: "key", Value: []byte(value), Version: clusterkit.Version{Epoch: epoch, Counter: counter}}
		_ = m.store(t.Context(), "partition-0", []clusterkit.Item{item})
	}
	store("old", 1, 8)
	store("newest", 2, 2)
	store("late", 2, 1)
	store("late", 1, 9)
	if got := m.partitions["partition-0"][0].Value; string(got) != "newest" {
		t.Errorf("the value is %q", got)
	}
}
