package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestABatchEndsAtItsLimit(t *testing.T) {
	large := entry{Value: make([]byte, 1000)}
	m := &memory{partitions: map[string]entries{"p": {"a": large, "b": large, "c": large, "d": {}, "e": {}, "f": {}}}}
	for _, c := range []struct {
		name, start string
		limitBytes  int
		want        string
	}{
		{"large values", "", 1500, "a b"},
		{"a value above the limit", "a", 10, "b"},
		{"empty values", "c", 100, "d e"},
		{"the rest", "b", 1 << 20, "c d e f"},
		{"after the last key", "f", 1500, ""},
	} {
		keys := slices.Sorted(maps.Keys(m.after("p", c.start, c.limitBytes)))
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: the batch has the keys %q, want %q", c.name, got, c.want)
		}
	}
}
