package storage

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A failed transaction must not leave values in the cache of recent writes.
func TestApplyThatFailsLeavesNoTrace(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), MemTableBytes: 8 << 20})
	mustApply(t, s, batch(1, set(1, "a", "1")))
	writes := []Write{set(2, "a", "2"), set(2, "b", "2")}
	for i := range 1000 {
		writes = append(writes, set(3, fmt.Sprint(i)+strings.Repeat("k", 2000), ""))
	}
	err := s.Apply([]Batch{batch(1, writes...)})
	if !errors.Is(err, ErrTooLarge) {
		t.Fatalf("Apply = %v, want ErrTooLarge", err)
	}
	if c, _ := s.Checkpoint(1); c.LSN != 1 {
		t.Fatalf("the checkpoint is at %d", c.LSN)
	}
	mustApply(t, s, batch(1, set(2, "a", "2"), set(2, "b", "2")))
	snap, err := s.Snapshot(1)
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	if items, err := readAll(snap); err != nil || len(items) != 2 {
		t.Errorf("%d items, %v", len(items), err)
	}
}
