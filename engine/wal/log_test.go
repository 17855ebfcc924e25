package wal

import (
	"bytes"
	"errors"
	"fmt"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// mustOpen opens a log and closes it at the end of the test, if it is still
// open. Segments are small unless opts says otherwise.
func mustOpen(t testing.TB, opts Options) (*Log, *Recovery) {
	t.Helper()
	if opts.SegmentBytes == 0 {
		opts.SegmentBytes = 16 << 10
	}
	l, found, err := Open(opts)
	if err != nil {
		t.Fatalf("Open: %v", err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l, found
}

// begin appends batch in the background, and returns when the log writes it. The
// write continues when the caller closes goOn.
func begin(l *Log, fs *memFS, batch ...Record) (goOn chan struct{}, result chan error) {
	inSync, goOn := fs.holdSync("")
	result = make(chan error, 1)
	go func() { result <- l.Append(batch) }()
	<-inSync
	return goOn, result
}

func mustAppend(t testing.TB, l *Log, batch ...Record) {
	t.Helper()
	if err := l.Append(batch); err != nil {
		t.Fatalf("Append: %v", err)
	}
}

func entry(partition uint32, epoch, lsn uint64, data string) Record {
	return EntryRecord(partition, Entry{epoch, lsn, []byte(data)})
}

// contents returns all entries of a partition in the log, as "epoch.lsn=data".
func contents(t testing.TB, l *Log, partition uint32) []string {
	t.Helper()
	var all []string
	for from := l.FirstLSN(partition); ; {
		entries, err := l.Read(partition, from, 100)
		if err != nil {
			t.Fatalf("Read(%d, %d): %v", partition, from, err)
		}
		if len(entries) == 0 {
			return all
		}
		for _, e := range entries {
			if e.LSN != from {
				t.Fatalf("Read returned entry %d, want %d", e.LSN, from)
			}
			all = append(all, fmt.Sprintf("%d.%d=%s", e.Epoch, e.LSN, e.Data))
			from++
		}
	}
}

func wantContents(t testing.TB, l *Log, partition uint32, want ...string) {
	t.Helper()
	if got := contents(t, l, partition); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("partition %d holds %v, want %v", partition, got, want)
	}
}

func TestEntriesSurviveAReopen(t *testing.T) {
	opts := Options{Dir: t.TempDir() + "/a/log", SegmentBytes: 8 << 10}
	l, found := mustOpen(t, opts)
	if len(found.Partitions) != 0 || found.Torn {
		t.Errorf("a new log holds %v", found)
	}
	mustAppend(t, l, entry(1, 1, 1, "a"), entry(2, 7, 1, "x"), entry(1, 1, 2, "b"), StateRecord(1, []byte("promise 3")))
	mustAppend(t, l, entry(1, 3, 3, "c"), entry(2, 7, 2, "y"))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}

	l, found = mustOpen(t, opts)
	wantContents(t, l, 1, "1.1=a", "1.2=b", "3.3=c")
	wantContents(t, l, 2, "7.1=x", "7.2=y")
	got := found.Partitions[1]
	if string(got.State) != "promise 3" || got.Base != (partition.Position{}) || got.Last != (partition.Position{Epoch: 3, LSN: 3}) ||
		fmt.Sprint(got.Runs) != "[{1 1} {3 3}]" {
		t.Errorf("recovered %+v", got)
	}
	if found.Torn {
		t.Error("a log that was closed reads as torn")
	}
}

func TestPhysicalOrderWins(t *testing.T) {
	opts := Options{Dir: "log", FS: newMemFS()}
	l, _ := mustOpen(t, opts)
	mustAppend(t, l, entry(1, 1, 1, "a"), entry(1, 1, 2, "b"), entry(1, 2, 3, "c"))
	mustAppend(t, l, entry(1, 2, 2, "no-op"))
	wantContents(t, l, 1, "1.1=a", "2.2=no-op")
	mustAppend(t, l, entry(1, 1, 2, "b"), entry(1, 3, 3, "d"))
	want := []string{"1.1=a", "1.2=b", "3.3=d"}
	wantContents(t, l, 1, want...)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, opts)
	wantContents(t, l, 1, want...)
}

func TestReset(t *testing.T) {
	opts := Options{Dir: "log", FS: newMemFS()}
	l, _ := mustOpen(t, opts)
	mustAppend(t, l, StateRecord(1, []byte("s")), entry(1, 1, 1, "a"), ResetRecord(1, partition.Position{Epoch: 4, LSN: 90}), entry(1, 5, 91, "b"))
	for range 2 {
		wantContents(t, l, 1, "5.91=b")
		if _, err := l.Read(1, 90, 1); !errors.Is(err, ErrTruncated) {
			t.Errorf("Read below the base = %v, want ErrTruncated", err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		var found *Recovery
		l, found = mustOpen(t, opts)
		if got := found.Partitions[1]; string(got.State) != "s" || got.Base != (partition.Position{Epoch: 4, LSN: 90}) {
			t.Errorf("recovered %+v", got)
		}
	}
	mustAppend(t, l, StateRecord(1, nil), ResetRecord(1, partition.Position{}))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, found := mustOpen(t, opts); len(found.Partitions) != 0 {
		t.Errorf("a forgotten partition is still known: %v", found.Partitions)
	}
}

func TestAppendRefuses(t *testing.T) {
	l, _ := mustOpen(t, Options{Dir: "log", FS: newMemFS(), SegmentBytes: 8 << 10})
	mustAppend(t, l, entry(1, 1, 1, "a"), entry(1, 1, 2, "b"), entry(1, 1, 3, "c"), ResetRecord(2, partition.Position{Epoch: 1, LSN: 10}))
	l.Applied(1, 2)
	for name, test := range map[string]struct {
		batch []Record
		want  error
	}{
		"a gap":                     {[]Record{entry(1, 1, 5, "")}, ErrOrder},
		"a gap inside a batch":      {[]Record{entry(1, 1, 4, ""), entry(3, 1, 1, ""), entry(1, 1, 6, "")}, ErrOrder},
		"a gap in a new partition":  {[]Record{entry(3, 1, 2, "")}, ErrOrder},
		"LSN 0":                     {[]Record{entry(3, 1, 0, "")}, ErrOrder},
		"an applied entry":          {[]Record{entry(1, 2, 2, "")}, ErrOrder},
		"the base":                  {[]Record{entry(2, 2, 10, "")}, ErrOrder},
		"below a reset in the same": {[]Record{ResetRecord(1, partition.Position{Epoch: 1, LSN: 7}), entry(1, 2, 7, "")}, ErrOrder},
		"an unknown kind":           {[]Record{{Kind: 9}}, ErrOrder},
		"more than a batch may be":  {[]Record{EntryRecord(1, Entry{1, 4, make([]byte, MaxBatchBytes)})}, ErrTooLarge},
		"states beyond a quarter":   {[]Record{StateRecord(4, make([]byte, 2<<10))}, ErrTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			if err := l.Append(test.batch); !errors.Is(err, test.want) {
				t.Errorf("Append = %v, want %v", err, test.want)
			}
		})
	}
	wantContents(t, l, 1, "1.1=a", "1.2=b", "1.3=c")
}

func TestReadBounds(t *testing.T) {
	l, _ := mustOpen(t, Options{Dir: "log", FS: newMemFS()})
	if entries, err := l.Read(1, 1, 100); len(entries) != 0 || err != nil {
		t.Errorf("Read of an unknown partition = %v, %v", entries, err)
	}
	mustAppend(t, l, entry(1, 1, 1, "aaaa"), entry(1, 1, 2, "bbbb"), entry(1, 1, 3, "cccc"))
	for _, test := range []struct {
		from uint64
		max  int
		want int
	}{{1, 0, 1}, {1, 97, 1}, {1, 98, 2}, {1, 1000, 3}, {3, 1000, 1}, {4, 1000, 0}, {9, 1000, 0}} {
		entries, err := l.Read(1, test.from, test.max)
		if err != nil || len(entries) != test.want {
			t.Errorf("Read(%d, %d) = %d entries, %v, want %d", test.from, test.max, len(entries), err, test.want)
		}
	}
}

func TestReadDuringAWrite(t *testing.T) {
	fs := newMemFS()
	l, _ := mustOpen(t, Options{Dir: "log", FS: fs})
	mustAppend(t, l, entry(1, 1, 1, "a"), entry(1, 1, 2, "b"))
	await.True(t, "the next segment is prepared", l.prepared)
	goOn, result := begin(l, fs, entry(1, 2, 2, "in place of b"), entry(1, 2, 3, "c"))
	wantContents(t, l, 1, "1.1=a", "1.2=b")
	close(goOn)
	if err := <-result; err != nil {
		t.Error(err)
	}
	wantContents(t, l, 1, "1.1=a", "2.2=in place of b", "2.3=c")
}

func TestCloseDuringAWrite(t *testing.T) {
	for _, fails := range []bool{false, true} {
		t.Run(fmt.Sprintf("the log fails %v", fails), func(t *testing.T) {
			fs := newMemFS()
			l, _ := mustOpen(t, Options{Dir: "log", FS: fs})
			mustAppend(t, l, entry(1, 1, 1, "a"))
			await.True(t, "the next segment is prepared", l.prepared)
			goOn, result := begin(l, fs, entry(1, 1, 2, "b"))
			if fails {
				l.mu.Lock()
				l.fail("prepare a segment", syscall.EIO)
				l.mu.Unlock()
			}
			closed := make(chan error, 1)
			go func() { closed <- l.Close() }()
			await.True(t, "Close has begun", func() bool {
				l.mu.Lock()
				defer l.mu.Unlock()
				return l.closing
			})
			if len(closed) > 0 {
				t.Error("Close returned while a group was being written")
			}
			close(goOn)
			for _, err := range []error{<-closed, <-result} {
				if errors.Is(err, ErrFailed) != fails || err != nil && !fails {
					t.Errorf("it ended with %v", err)
				}
			}
			l, _ = mustOpen(t, Options{Dir: "log", FS: fs.crash(nil)})
			wantContents(t, l, 1, "1.1=a", "1.2=b")
		})
	}
}

func TestReadDetectsDamage(t *testing.T) {
	fs := newMemFS()
	l, _ := mustOpen(t, Options{Dir: "log", FS: fs})
	mustAppend(t, l, entry(1, 1, 1, "precious"))
	fs.mu.Lock()
	data := fs.names[segmentName("log", 1)].data
	data[bytes.Index(data, []byte("precious"))] ^= 4
	fs.mu.Unlock()
	var damage *CorruptError
	if _, err := l.Read(1, 1, 100); !errors.As(err, &damage) || damage.File != segmentName("log", 1) || !errors.Is(err, ErrCorrupt) {
		t.Errorf("Read = %v, want a CorruptError of the segment", err)
	}
}

func TestClosedLog(t *testing.T) {
	l, _ := mustOpen(t, Options{Dir: "log", FS: newMemFS()})
	mustAppend(t, l, entry(1, 1, 1, "a"))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := l.Append([]Record{entry(1, 1, 2, "b")}); !errors.Is(err, ErrClosed) {
		t.Errorf("Append = %v, want ErrClosed", err)
	}
	if _, err := l.Read(1, 1, 1); !errors.Is(err, ErrClosed) {
		t.Errorf("Read = %v, want ErrClosed", err)
	}
	if err := l.Close(); !errors.Is(err, ErrClosed) {
		t.Errorf("second Close = %v, want ErrClosed", err)
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for name, opts := range map[string]Options{
		"no directory":      {},
		"tiny segments":     {Dir: "log", SegmentBytes: 100},
		"negative retained": {Dir: "log", RetainBytes: -1},
	} {
		t.Run(name, func(t *testing.T) {
			opts.FS = newMemFS()
			if _, _, err := Open(opts); err == nil {
				t.Error("Open accepted it")
			}
		})
	}
}

func TestRecoveryFindsAnEntryThatEndsWithManyZeros(t *testing.T) {
	opts := Options{Dir: t.TempDir(), SegmentBytes: 1 << 20}
	l, _ := mustOpen(t, opts)
	mustAppend(t, l, entry(1, 1, 1, string(make([]byte, 300<<10))))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	_, found := mustOpen(t, opts)
	if last := found.Partitions[1].Last.LSN; last != 1 || found.Torn {
		t.Errorf("the log ends at %d, torn: %t", last, found.Torn)
	}
}
