package storage

import (
	"strings"
	"testing"
)

func TestPartitionSizesIncludeOverwrittenValuesAndOmitLoads(t *testing.T) {
	const valueBytes = 100_000
	open := func() *Store {
		s := mustOpen(t, Options{Dir: t.TempDir(), CountBelow: []byte{0xff}})
		return s
	}
	wantAbout := func(what string, got, want int64) {
		t.Helper()
		if got < want || got > want+want/10 {
			t.Errorf("%s: %d bytes, want about %d", what, got, want)
		}
	}
	source, value := open(), strings.Repeat("v", valueBytes)
	mustApply(t, source, batch(0, set(1, "key", value)))
	sizes, _, _ := source.PartitionSizes()
	wantAbout("one value", sizes[0], valueBytes)

	mustApply(t, source, batch(0, set(2, "key", value)))
	sizes, _, _ = source.PartitionSizes()
	wantAbout("an overwritten value", sizes[0], 2*valueBytes)

	target := open()
	loader := transfer(t, source, target, 0)
	defer loader.Abort()
	if err := loader.Flush(); err != nil {
		t.Fatal(err)
	}
	sizes, loading, known := target.PartitionSizes()
	if len(sizes) > 0 || !known {
		t.Errorf("during a load: %v, known %t", sizes, known)
	}
	wantAbout("the load", loading, valueBytes)
}
