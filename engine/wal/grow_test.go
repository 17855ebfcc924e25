package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// growingLog returns the options of a log whose segments are smaller than oversized.
func growingLog(fs *memFS) Options {
	return Options{Dir: "log", HighWaterFile: "high-water", FS: fs, SegmentBytes: 4 << 10, RetainBytes: 32 << 10}
}

var oversized = strings.Repeat("larger than a segment ", 600)

// dataOf returns the data of an entry. Some oversized ones follow each other, and the first begins the log.
func dataOf(lsn uint64) string {
	if lsn%5 == 1 || lsn%5 == 2 {
		return fmt.Sprint(lsn, oversized)
	}
	return fmt.Sprint(lsn)
}

// wantData checks that the log ends at an entry, and that all its entries have their data.
func wantData(t *testing.T, l *Log, last uint64) {
	t.Helper()
	var want []string
	for lsn := l.FirstLSN(1); lsn <= last; lsn++ {
		want = append(want, fmt.Sprintf("1.%d=%s", lsn, dataOf(lsn)))
	}
	if got := contents(t, l, 1); strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Fatalf("the log holds %.12q, want %.12q", got, want)
	}
}

func TestOversizedGroupsSurviveACrashAtEveryChange(t *testing.T) {
	type crash struct {
		fs    *memFS
		acked uint64
	}
	const entries = 20
	rng := rand.New(rand.NewPCG(1, 0))
	fs := newMemFS()
	l, _ := mustOpen(t, growingLog(fs))
	var crashes []crash
	var acked uint64
	fs.setFault(func(string, string) error {
		crashes = append(crashes, crash{fs.crashNow(rng), acked})
		return nil
	})
	for lsn := uint64(1); lsn <= entries; lsn++ {
		mustAppend(t, l, entry(1, 1, lsn, dataOf(lsn)))
		fs.mu.Lock()
		acked = lsn
		fs.mu.Unlock()
		l.Applied(1, lsn-1)
	}
	await.True(t, "oversized segments are retired", func() bool { return l.FirstLSN(1) > entries/2 })
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}

	torn := 0
	for _, c := range crashes {
		l, found := mustOpen(t, growingLog(c.fs))
		last := found.Partitions[1].Last.LSN
		if last < c.acked || last > c.acked+1 || l.FirstLSN(1) > max(last, 1) {
			t.Fatalf("the log goes from %d to %d, and %d was acknowledged", l.FirstLSN(1), last, c.acked)
		}
		if found.Torn && len(dataOf(last+1)) > len(oversized) {
			torn++
		}
		mustAppend(t, l, entry(1, 1, last+1, dataOf(last+1)))
		wantData(t, l, last+1)
		_ = l.Close()
	}
	if torn == 0 {
		t.Errorf("none of %d crashes has torn an oversized group", len(crashes))
	}
}

func TestDamageInAnOversizedGroupIsNoticed(t *testing.T) {
	for name, entries := range map[string]uint64{"at the end of the log": 1, "in the middle": 3} {
		t.Run(name, func(t *testing.T) {
			fs := newMemFS()
			l, _ := mustOpen(t, growingLog(fs))
			for lsn := uint64(1); lsn <= entries; lsn++ {
				mustAppend(t, l, entry(1, 1, lsn, dataOf(lsn)))
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			fs.names[segmentName("log", 1)].data[len(oversized)] ^= 1
			if _, _, err := Open(growingLog(fs)); !errors.Is(err, ErrCorrupt) {
				t.Errorf("Open = %v, want ErrCorrupt", err)
			}
		})
	}
}

func TestSegmentThatCannotGrow(t *testing.T) {
	failWrites := func(cause error) func(*memFS) {
		return func(fs *memFS) {
			fs.setFault(func(op, name string) error {
				if op == "write" && strings.HasSuffix(name, segmentSuffix) {
					return cause
				}
				return nil
			})
		}
	}
	for name, test := range map[string]struct {
		fault func(*memFS)
		want  error
	}{
		"below the reserve": {func(fs *memFS) { fs.setFree(defaultReserveBytes + 4<<10) }, ErrNoSpace},
		"a full disk":       {failWrites(syscall.ENOSPC), ErrNoSpace},
		"a broken disk":     {failWrites(syscall.EIO), ErrFailed},
	} {
		t.Run(name, func(t *testing.T) {
			fs := newMemFS()
			l, _ := mustOpen(t, growingLog(fs))
			await.True(t, "the first segment is prepared", l.prepared)
			test.fault(fs)
			first := []Record{entry(1, 1, 1, dataOf(1))}
			if err := l.Append(first); !errors.Is(err, test.want) {
				t.Fatalf("Append = %v, want %v", err, test.want)
			}
			if errors.Is(test.want, ErrFailed) {
				return
			}
			fs.setFault(nil)
			fs.setFree(1 << 40)
			mustAppend(t, l, first...)
			wantData(t, l, 1)
		})
	}
}

func TestLargestEntryOnARealDisk(t *testing.T) {
	need.FullSpeed(t)
	opts := Options{Dir: t.TempDir(), SegmentBytes: defaultSegmentBytes}
	l, _ := mustOpen(t, opts)
	largest := strings.Repeat("0123456789abcdef", partition.MaxEntryBytes/16)
	mustAppend(t, l, entry(1, 1, 1, "before"), entry(1, 1, 2, largest))
	if kept := cap(l.group.buf); kept > keptBufferBytes {
		t.Errorf("the log keeps a buffer of %d bytes", kept)
	}
	mustAppend(t, l, entry(1, 1, 3, "after"))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if len(l.segments) != 1 {
		t.Errorf("the entries take %d segments, want 1", len(l.segments))
	}
	var replayed []string
	err := Replay(opts.Dir, nil, func(_ uint32, e Entry) error {
		replayed = append(replayed, string(e.Data))
		return nil
	})
	if err != nil || len(replayed) != 3 || replayed[1] != largest {
		t.Errorf("Replay returns %.12q, %v", replayed, err)
	}
}
