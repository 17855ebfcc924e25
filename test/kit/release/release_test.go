package release

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

func TestCacheCreatesOnceAndKeepsNothingUnfinished(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	var callers sync.WaitGroup
	callers.Go(func() {
		cached(t, "folder", "entry", func(path string) {
			must(t, os.WriteFile(path, []byte("half"), 0o600))
			runtime.Goexit() // as t.Fatal does
		})
	})
	callers.Wait()
	var created atomic.Int32
	for range 8 {
		callers.Go(func() {
			got, err := os.ReadFile(cached(t, "folder", "entry", func(path string) {
				created.Add(1)
				must(t, os.WriteFile(path, []byte("whole"), 0o600))
			}))
			if string(got) != "whole" {
				t.Errorf("the entry is %q, %v", got, err)
			}
		})
	}
	callers.Wait()
	if created.Load() != 1 {
		t.Errorf("the entry was created %d times", created.Load())
	}
}
