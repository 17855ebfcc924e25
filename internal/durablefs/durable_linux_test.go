package durablefs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// One read from the disk also brings the data around it into the page cache.
func TestReadAround(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	want := bytes.Repeat([]byte("0123456789abcdef"), 4*AroundBytes/16)
	if err := os.WriteFile(name, want, 0o600); err != nil {
		t.Fatal(err)
	}
	opened, err := OS.Open(name, false)
	if err != nil {
		t.Fatal(err)
	}
	f := opened.(*osFile)
	defer func() { _ = f.Close() }()
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	// cached returns how much of one part of the file is in the page cache.
	cached := func(part uint64) int64 {
		var all unix.Cachestat_t
		if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{Off: part * AroundBytes, Len: AroundBytes}, &all, 0); err != nil {
			t.Skipf("before Linux 6.5: %v", err)
		}
		return int64(all.Cache) * int64(os.Getpagesize())
	}
	evict := func() {
		if err := unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED); err != nil {
			t.Fatal(err)
		}
	}
	evict()
	if cached(2) > 0 {
		t.Skip("this file system always has its data in memory")
	}
	// The look into the cache starts a read of its page. If that ends at once, nothing was missing.
	await.NoError(t, "a read that waits for the disk", func() error {
		evict()
		const middle = 2*AroundBytes + AroundBytes/2 + 3
		got := make([]byte, 100)
		if _, err := f.ReadAround(got, middle); err != nil || !bytes.Equal(got, want[middle:][:len(got)]) {
			t.Fatalf("ReadAround returns %q, %v", got, err)
		}
		if n := cached(2); n < AroundBytes/4 { // the system may read less at once
			return fmt.Errorf("the page cache has %d bytes of the part, want about %d", n, AroundBytes)
		}
		return nil
	})
	if n := cached(0); n > 0 {
		t.Errorf("the page cache has %d bytes of another part", n)
	}
}
