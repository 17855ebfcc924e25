package storage

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func effectsOf(writes []Write) []effect.Effect {
	effects := make([]effect.Effect, len(writes))
	for i := range writes {
		effects[i] = writes[i].Effect
	}
	return effects
}

// smallWrites returns n writes of one entry, whose values stay in Badger.
func smallWrites(n, keyBytes int) []Write {
	writes := make([]Write, n)
	for i := range writes {
		writes[i] = set(1, fmt.Sprintf("%0*d", keyBytes, i), "twenty bytes of data")
	}
	return writes
}

func TestEntryThatCannotBeStoredIsRefused(t *testing.T) {
	if limits.MaxEntry > partition.MaxEntryBytes {
		t.Errorf("the core writes entries of %d bytes, and the engine carries %d", limits.MaxEntry, partition.MaxEntryBytes)
	}
	s := mustOpen(t, Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes})
	for name, effects := range map[string][]effect.Effect{
		"more than the log takes": {{Kind: effect.Set, Key: []byte("k"), Value: make([]byte, partition.MaxEntryBytes)}},
		"too many keys":           effectsOf(smallWrites(s.Limits().Count+1, 5)),
		"too long keys":           effectsOf(smallWrites(1200, 1000)),
	} {
		if err := s.CheckEntry(effects); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s: CheckEntry = %v, want ErrTooLarge", name, err)
		}
	}
}

func TestLargestEntryIsStoredWithTheSmallestMemtable(t *testing.T) {
	need.FullSpeed(t)
	opts := Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes}
	s := mustOpen(t, opts)
	value := strings.Repeat("0123456789abcdef", 23<<20/16)
	writes := append(smallWrites(11_000, 20), set(1, "largest", value))
	if err := s.CheckEntry(effectsOf(writes)); err != nil {
		t.Fatal(err)
	}
	mustApply(t, s, batch(1, writes...))
	mustClose(t, s)

	s = mustOpen(t, opts)
	if _, err := s.Verify(t.Context(), 1, unlimited); err != nil {
		t.Error(err)
	}
	items := dump(t, s, 1)
	if len(items) != len(writes) || string(items[len(items)-1].Data) != value {
		t.Errorf("a snapshot has %d items, want %d with the largest value", len(items), len(writes))
	}
}
