package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
)

// Probes come before the first group, within segments and at their ends.
func TestProbesLeaveNoTrace(t *testing.T) {
	fs := newMemFS()
	opts := Options{Dir: "/log", FS: fs, SegmentBytes: minSegmentBytes}
	l, _ := mustOpen(t, opts)
	var want []string
	for lsn := uint64(1); lsn <= 20; lsn++ {
		if err := l.Probe(); err != nil {
			t.Fatal(err)
		}
		crashed := opts
		crashed.FS = fs.crash(rand.New(rand.NewPCG(lsn, 1)))
		again, found := mustOpen(t, crashed)
		if found.Torn || found.Partitions[0].Last.LSN != lsn-1 {
			t.Fatalf("after %d entries and a probe, a restart finds %+v", lsn-1, found)
		}
		wantContents(t, again, 0, want...)
		mustAppend(t, l, entry(0, 1, lsn, fmt.Sprint(lsn)))
		want = contents(t, l, 0)
	}
}

func TestFailedProbeFailsTheLog(t *testing.T) {
	fs := newMemFS()
	l, _ := mustOpen(t, Options{Dir: "/log", FS: fs, SegmentBytes: minSegmentBytes})
	mustAppend(t, l, entry(0, 1, 1, "x"))
	fs.setFault(func(string, string) error { return errors.New("broken") })
	if err := l.Probe(); !errors.Is(err, ErrFailed) {
		t.Errorf("the probe returns %v", err)
	}
}
