package wal

import (
	"errors"
	"fmt"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// fillLog appends n entries of 500 bytes to partition 1, starting at lsn. In
// between, it waits until the log has recycled segments.
func fillLog(t *testing.T, l *Log, lsn uint64, n int) uint64 {
	t.Helper()
	for range n {
		mustAppend(t, l, entry(1, 1, lsn, string(make([]byte, 500))))
		lsn++
	}
	return lsn
}

func TestAppliedSegmentsAreWrittenAnew(t *testing.T) {
	fs := newMemFS()
	opts := Options{Dir: "log", FS: fs, SegmentBytes: 4 << 10, RetainBytes: 12 << 10}
	l, _ := mustOpen(t, opts)
	mustAppend(t, l, StateRecord(7, []byte("old promise")), ResetRecord(8, partition.Position{Epoch: 3, LSN: 33}), entry(9, 4, 1, "idle"))
	created := 0
	fs.setFault(func(op, _ string) error {
		if op == "create" {
			created++
		}
		return nil
	})
	lsn := uint64(1)
	for range 30 {
		lsn = fillLog(t, l, lsn, 4)
		l.Applied(1, lsn-1)
		l.Applied(9, 1)
		await.True(t, "no more is held than is retained", func() bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.next != nil && l.held() <= opts.RetainBytes+opts.SegmentBytes
		})
	}
	fs.mu.Lock()
	if created > 7 || len(fs.names) > 7 {
		t.Errorf("%d files were created and %d are there for a log of at most 3 segments", created, len(fs.names))
	}
	fs.mu.Unlock()
	first := l.FirstLSN(1)
	if first < lsn-40 {
		t.Errorf("the log begins at %d, want no earlier than %d", first, lsn-40)
	}
	if _, err := l.Read(1, first-1, 1); !errors.Is(err, ErrTruncated) {
		t.Errorf("Read of a dropped entry = %v, want ErrTruncated", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}

	opts.FS = fs.crash(nil)
	_, found := mustOpen(t, opts)
	for p, want := range map[uint32]string{
		7: "state old promise base {0 0} last {0 0} runs []",
		8: "state  base {3 33} last {3 33} runs []",
		9: "state  base {4 1} last {4 1} runs []",
	} {
		r := found.Partitions[p]
		if got := fmt.Sprintf("state %s base %v last %v runs %v", r.State, r.Base, r.Last, r.Runs); got != want {
			t.Errorf("partition %d recovered as %s, want %s", p, got, want)
		}
	}
	if r := found.Partitions[1]; r.Last != (partition.Position{Epoch: 1, LSN: lsn - 1}) || r.Base.Epoch != 1 || r.Base.LSN+1 > first {
		t.Errorf("partition 1 recovered as %+v, want entries %d to %d", r, first, lsn-1)
	}
}

func TestWhatIsNotAppliedOrIsPinnedStays(t *testing.T) {
	l, _ := mustOpen(t, Options{Dir: "log", FS: newMemFS(), SegmentBytes: 4 << 10, RetainBytes: 4 << 10})
	lsn := fillLog(t, l, 1, 50)
	if first := l.FirstLSN(1); first != 1 {
		t.Fatalf("the log begins at %d although nothing is applied", first)
	}
	release := l.Pin(1, 20)
	second := l.Pin(1, 30)
	l.Applied(1, lsn-1)
	await.True(t, "entries below the pin are dropped", func() bool { return l.FirstLSN(1) > 10 })
	if first := l.FirstLSN(1); first > 21 {
		t.Errorf("the log begins at %d, pinned above 20", first)
	}
	release()
	release()
	await.True(t, "entries below the second pin are dropped", func() bool { return l.FirstLSN(1) > 21 })
	if first := l.FirstLSN(1); first > 31 {
		t.Errorf("the log begins at %d, pinned above 30", first)
	}
	second()
	await.True(t, "entries are dropped", func() bool { return l.FirstLSN(1) > 31 })
}

func TestOneUnappliedPartitionHoldsOnlyItsSegments(t *testing.T) {
	l, _ := mustOpen(t, Options{Dir: "log", FS: newMemFS(), SegmentBytes: 4 << 10, RetainBytes: 4 << 10})
	lsn := fillLog(t, l, 1, 20)
	mustAppend(t, l, entry(2, 1, 1, "not applied"))
	lsn = fillLog(t, l, lsn, 40)
	l.Applied(1, lsn-1)
	await.True(t, "older segments are dropped", func() bool { return l.FirstLSN(1) > 10 })
	wantContents(t, l, 2, "1.1=not applied")
	if first := l.FirstLSN(1); first > 22 {
		t.Errorf("the log of partition 1 begins at %d, beyond the segment that partition 2 needs", first)
	}
	l.Applied(2, 1)
	await.True(t, "the segments are dropped", func() bool { return l.FirstLSN(1) > 30 && l.FirstLSN(2) == 2 })
}

func TestWhatIsReplacedStaysUntilTheReplacementIsDurable(t *testing.T) {
	for name, replacement := range map[string]Record{
		"entry": entry(2, 2, 1, "replacement"),
		"reset": ResetRecord(2, partition.Position{Epoch: 3, LSN: 7}),
	} {
		t.Run(name, func(t *testing.T) {
			fs := newMemFS()
			l, _ := mustOpen(t, Options{Dir: "log", FS: fs, SegmentBytes: 4 << 10, RetainBytes: 1 << 20})
			mustAppend(t, l, entry(2, 1, 1, "in the first segment"))
			fillLog(t, l, 1, 20)
			l.Applied(1, 20)
			await.True(t, "the next segment is prepared", l.prepared)
			goOn, result := begin(l, fs, replacement)
			if l.oldestIsRetirable() {
				t.Error("the replaced entry may go before the replacement is durable")
			}
			close(goOn)
			if err := <-result; err != nil {
				t.Fatal(err)
			}
			if !l.oldestIsRetirable() {
				t.Error("the replaced entry stays after the replacement is durable")
			}
		})
	}
}

func (l *Log) oldestIsRetirable() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.retirable(l.segments[0])
}

func TestManyRestartsLeaveFewSegments(t *testing.T) {
	opts := Options{Dir: "log", FS: newMemFS(), SegmentBytes: 4 << 10, RetainBytes: 8 << 10}
	for i := range uint64(60) {
		l, _ := mustOpen(t, opts)
		mustAppend(t, l, entry(1, 1, i+1, "x"))
		l.Applied(1, i+1)
		await.True(t, "no more is held than is retained", func() bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.held() <= opts.RetainBytes
		})
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(opts.FS.(*memFS).list()); n > 20 {
		t.Errorf("%d files are left", n)
	}
}

func TestSegmentsStayUntilTheNextHeadIsDurable(t *testing.T) {
	fs := newMemFS()
	l, _ := mustOpen(t, Options{Dir: "log", FS: fs, SegmentBytes: 4 << 10, RetainBytes: 1 << 20})
	mustAppend(t, l, entry(1, 1, 1, string(make([]byte, 1900))))
	mustAppend(t, l, StateRecord(1, []byte("kept in the head")))
	l.Applied(1, 1)
	await.True(t, "the next segment is prepared", l.prepared)
	goOn, result := begin(l, fs, entry(1, 1, 2, string(make([]byte, 1900))))
	if l.oldestIsRetirable() {
		t.Error("the first segment may go before the head of the second is durable")
	}
	close(goOn)
	if err := <-result; err != nil {
		t.Fatal(err)
	}
	if !l.oldestIsRetirable() {
		t.Error("the first segment stays after the head of the second is durable")
	}
}

func TestShortenFreesAppliedSegmentsOnce(t *testing.T) {
	fs := newMemFS()
	opts := Options{Dir: "log", FS: fs, SegmentBytes: 4 << 10, RetainBytes: 64 << 10}
	l, _ := mustOpen(t, opts)
	files := func() int {
		fs.mu.Lock()
		defer fs.mu.Unlock()
		return len(fs.names)
	}
	lsn := fillLog(t, l, 1, 30)
	full := files()
	l.Applied(1, 10)
	l.Shorten(0)
	await.True(t, "applied entries are dropped", func() bool { return l.FirstLSN(1) > 1 })
	if first := l.FirstLSN(1); first > 11 {
		t.Errorf("the log begins at %d, after entries that are not applied", first)
	}
	l.Applied(1, lsn-1)
	await.True(t, "two segments and the next one remain", func() bool { return files() == 3 })
	first := l.FirstLSN(1)
	lsn = fillLog(t, l, lsn, 20)
	l.Applied(1, lsn-1)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	opts.FS = fs.crash(nil)
	if l, _ = mustOpen(t, opts); full < 6 || l.FirstLSN(1) != first || uint64(len(contents(t, l, 1))) != lsn-first {
		t.Errorf("%d files at first; the log begins at %d, want %d", full, l.FirstLSN(1), first)
	}
}
