package storage

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The store is reopened after the deletions, so it can know of them only from its tables.
func TestSpaceOfDeletedKeysComesBack(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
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

		var rewrites ShrinkSchedule
		now, tables := time.Now(), s.tableSpace()
		snapshot, err := s.ReadSnapshot(1)
		check(t, err)
		if rewrites.Due(s.shrinkState(now, tables)) || rewrites.Due(s.shrinkState(now.Add(LongPause), tables)) {
			t.Error("a rewrite is due under an open snapshot")
		}
		snapshot.Close()
		await.True(t, "a rewrite is due", func() bool { return rewrites.Due(s.shrinkState(now.Add(ShortPause), tables)) })
		check(t, s.shrinkTables(t.Context()))
		await.True(t, "the tables and the memtable are small", func() bool {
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
	})
}

func TestScansOverDeletedKeysCauseARewrite(t *testing.T) {
	s := mustOpen(t, Options{Dir: t.TempDir(), Free: func(string) (uint64, error) { return 1 << 40, nil }})
	mustApply(t, s, batch(1, set(1, "a", "1"), set(2, "b", "2")))
	mustApply(t, s, batch(1, del(3, "b")))
	var rewrites ShrinkSchedule
	s.passed.Store(TableSizes{}.RewriteCost())
	if rewrites.Due(s.shrinkState(time.Now(), s.tableSpace())) {
		t.Error("a rewrite is due too early")
	}
	it, err := s.Iterate(1, nil, []byte("c"), true)
	check(t, err)
	e, err := it.Next()
	if it.Close(); err != nil || string(e.Key) != "b" || !e.Deleted {
		t.Errorf("the last key is %+v, %v", e, err)
	}
	await.True(t, "a rewrite is due", func() bool { return rewrites.Due(s.shrinkState(time.Now(), s.tableSpace())) })
}
