package storage

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

func TestTablesShrinkInAPause(t *testing.T) {
	const never = 0
	for name, tc := range map[string]struct {
		live, dead, growth int64 // MiB; growth is added to dead at each sample
		want               time.Duration
	}{
		"all is deleted":               {0, 100, 0, shortPause},
		"all was overwritten":          {100, 100, 0, longPause},
		"a few writes go on":           {1000, 1000, 1, longPause},
		"many writes go on":            {100, 100, 10, never},
		"a small gain":                 {0, 7, 0, never},
		"a small part of a huge store": {100_000, 10_000, 0, never},
	} {
		var p pause
		got, began := time.Duration(never), time.Now()
		for passed := time.Duration(0); passed <= 2*longPause && got == never; passed += spaceInterval {
			if p = p.observe(began.Add(passed), tableSpace{live: tc.live << 20, dead: tc.dead << 20}, 0); p.worthShrinking(began.Add(passed)) {
				got = passed
			}
			tc.dead += tc.growth
		}
		if got != tc.want {
			t.Errorf("%s: after %v, want %v", name, got, tc.want)
		}
	}
}

// The store is reopened after the deletions, so it can know of them only from its tables.
func TestSpaceOfDeletedKeysComesBack(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	opts := Options{Dir: t.TempDir(), MemTableBytes: minMemTableBytes, Free: func(string) (uint64, error) { return 1 << 40, nil }}
	s := mustOpen(t, opts)
	for _, write := range []func(string) Write{func(key string) Write { return set(1, key, "v") }, func(key string) Write { return del(2, key) }} {
		for from := 0; from < 3000; from += 150 {
			var writes []Write
			for i := range 150 {
				writes = append(writes, write(fmt.Sprint(from+i, strings.Repeat("k", 4000))))
			}
			mustApply(t, s, batch(1, writes...))
		}
	}
	mustApply(t, s, batch(1, set(3, "kept", "v")))
	mustClose(t, s)
	s = mustOpen(t, opts)
	s.paddingLimit.SetLimit(1 << 30)

	var shrink shrinker
	now, tables := time.Now(), s.tableSpace()
	snapshot, err := s.ReadSnapshot(1)
	check(t, err)
	if shrink.due(s, now, tables) || shrink.due(s, now.Add(longPause), tables) {
		t.Error("a rewrite is due under an open snapshot")
	}
	snapshot.Close()
	eventually(t, "a rewrite is due", func() bool { return shrink.due(s, now.Add(shortPause), tables) })
	check(t, s.shrinkTables(t.Context()))
	eventually(t, "the tables and the memtable are small", func() bool {
		files, _ := filepath.Glob(filepath.Join(opts.Dir, "*")) // the pattern is valid
		size := int64(0)
		for _, name := range files {
			if stat := new(syscall.Stat_t); syscall.Stat(name, stat) == nil {
				size += stat.Blocks * 512
			}
		}
		return size < 4<<20
	})
	wantValue(t, s, 1, "kept", "v")
}

func TestScansOverDeletedKeysCauseARewrite(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), Free: func(string) (uint64, error) { return 1 << 40, nil }})
	mustApply(t, s, batch(1, set(1, "a", "1"), set(2, "b", "2")))
	mustApply(t, s, batch(1, del(3, "b")))
	var shrink shrinker
	s.passed.Store(passCost * leastEntries)
	if shrink.due(s, time.Now(), s.tableSpace()) {
		t.Error("a rewrite is due too early")
	}
	it, err := s.Iterate(1, nil, []byte("c"), true)
	check(t, err)
	e, err := it.Next()
	if it.Close(); err != nil || string(e.Key) != "b" || !e.Deleted {
		t.Errorf("the last key is %+v, %v", e, err)
	}
	eventually(t, "a rewrite is due", func() bool { return shrink.due(s, time.Now(), s.tableSpace()) })
}
