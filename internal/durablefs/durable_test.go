package durablefs

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
)

// TestWriteSyncOverwrites overwrites sectors, with and without the page cache.
// It reads them and their neighbours through the page cache.
func TestWriteSyncOverwrites(t *testing.T) {
	for _, sectors := range []int{1, 3, 128, 2049} {
		for _, direct := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d sectors, direct %v", sectors, direct), func(t *testing.T) {
				opened, err := OS.Open(filepath.Join(t.TempDir(), "file"), true)
				if err != nil {
					t.Fatal(err)
				}
				f := opened.(*osFile)
				defer func() { _ = f.Close() }()
				if f.direct == nil && direct {
					t.Skip("not on this file system")
				}
				if f.direct != nil && !direct {
					if err := f.direct.Close(); err != nil {
						t.Fatal(err)
					}
					f.direct = nil
				}
				sector := f.SectorSize()
				size := sectors * int(sector)
				want := bytes.Repeat([]byte("old "), (size+4*LargeSector)/4)
				if _, err := f.WriteAt(want, 0); err != nil {
					t.Fatal(err)
				}
				got := make([]byte, len(want))
				if _, err := f.ReadAt(got, 0); err != nil { // this fills the page cache
					t.Fatal(err)
				}
				for _, off := range []int64{sector, 3 * sector} {
					data := append(Buffer(int64(size)), bytes.Repeat([]byte("new"), size)[:size]...)
					copy(want[off:], data)
					if err := f.WriteSync(data, off); err != nil {
						t.Fatal(err)
					}
					if _, err := f.ReadAt(got, 0); err != nil {
						t.Fatal(err)
					}
					if !bytes.Equal(got, want) {
						t.Fatalf("after a write at %d the file is not as expected", off)
					}
				}
				if direct && f.direct == nil {
					t.Error("it was given up")
				}
			})
		}
	}
}

// TestWriteSyncFallsBack writes half a Sector, which O_DIRECT does not accept.
func TestWriteSyncFallsBack(t *testing.T) {
	opened, err := OS.Open(filepath.Join(t.TempDir(), "file"), true)
	if err != nil {
		t.Fatal(err)
	}
	f := opened.(*osFile)
	defer func() { _ = f.Close() }()
	if f.direct == nil {
		t.Skip("not on this file system")
	}
	for range 2 {
		if err := f.WriteSync([]byte("half"), 100); err != nil {
			t.Fatal(err)
		}
	}
	got := make([]byte, 4)
	if _, err := f.ReadAt(got, 100); err != nil || string(got) != "half" {
		t.Errorf("the file has %q, %v", got, err)
	}
	if f.direct != nil {
		t.Error("the next write would try it again")
	}
}
