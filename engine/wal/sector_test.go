package wal

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

func largeSectors(fs *memFS) *memFS {
	fs.sector = durablefs.LargeSector
	return fs
}

// The power fails while the disk writes a group, and its first sector is lost as a whole.
func TestATornLargeSectorHoldsNothingAcknowledged(t *testing.T) {
	for size := 0; size < 2*durablefs.LargeSector; size += 37 {
		fs := largeSectors(newMemFS())
		opts := Options{Dir: "log", FS: fs, SegmentBytes: 32 << 10}
		l, _ := mustOpen(t, opts)
		data := strings.Repeat("a", size)
		mustAppend(t, l, entry(1, 1, 1, data))
		mustAppend(t, l, entry(1, 1, 2, "torn"))
		crashed := fs.crash(nil)
		clear(crashed.names[l.group.segment.name].data[l.group.offset&^(durablefs.LargeSector-1):][:durablefs.LargeSector])

		opts.FS = crashed
		l, found := mustOpen(t, opts)
		if got := contents(t, l, 1); len(got) != 1 || got[0] != "1.1="+data || len(found.Partitions) != 1 {
			t.Fatalf("after an entry of %d bytes, the log has %d entries and %d partitions", size, len(got), len(found.Partitions))
		}
	}
}

// wholeSectors is a disk that refuses to change a part of a large sector.
type wholeSectors struct{ *memFS }

func (fs wholeSectors) Open(name string, create bool) (durablefs.File, error) {
	f, err := fs.memFS.Open(name, create)
	return wholeSectorsFile{f}, err
}

type wholeSectorsFile struct{ durablefs.File }

func aligned(off int64, p []byte) error {
	if off%durablefs.LargeSector != 0 || len(p)%durablefs.LargeSector != 0 {
		return fmt.Errorf("%d bytes at offset %d are not whole sectors", len(p), off)
	}
	return nil
}

func (f wholeSectorsFile) WriteSync(p []byte, off int64) error {
	return errors.Join(aligned(off, p), f.File.WriteSync(p, off))
}

func (f wholeSectorsFile) WriteDirect(p []byte, off int64) error {
	return errors.Join(aligned(off, p), f.File.WriteDirect(p, off))
}

func (f wholeSectorsFile) Truncate(size int64) error {
	return errors.Join(aligned(size, nil), f.File.Truncate(size))
}

func TestALogMovesToADiskWithLargeSectors(t *testing.T) {
	fs := newMemFS()
	for lsn := range uint64(2) { // the second Open cuts the first segment within a large sector
		l, _ := mustOpen(t, Options{Dir: "log", FS: fs})
		mustAppend(t, l, entry(1, 1, lsn+1, "old"))
		fs = fs.crash(nil)
	}
	l, _ := mustOpen(t, Options{Dir: "log", FS: wholeSectors{largeSectors(fs)}, RetainBytes: 1})
	wantContents(t, l, 1, "1.1=old", "1.2=old")
	for lsn := uint64(3); lsn < 40; lsn++ { // this reuses the old segments
		l.Applied(1, lsn-1)
		mustAppend(t, l, entry(1, 1, lsn, "new"))
	}
	if _, found := mustOpen(t, Options{Dir: "log", FS: fs.crash(nil)}); found.Partitions[1].Last.LSN != 39 {
		t.Errorf("back on small sectors, the log has %+v", found)
	}
}

func TestUnappliedCountsWholeSectors(t *testing.T) {
	l, _ := mustOpen(t, Options{Dir: "log", FS: largeSectors(newMemFS())})
	for lsn := range uint64(10) {
		mustAppend(t, l, entry(1, 1, lsn+1, "a"))
	}
	for applied := range int64(11) {
		l.Applied(1, uint64(applied))
		if got := l.Unapplied(1); durablefs.Align(got) != (10-applied)*durablefs.LargeSector {
			t.Errorf("with %d of 10 entries applied, %d bytes are not", applied, got)
		}
	}
}
