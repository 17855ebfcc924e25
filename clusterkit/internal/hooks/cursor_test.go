package hooks

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
)

func openTestCursor(t *testing.T, dir, store string) *Cursor {
	t.Helper()
	c, err := OpenCursor(dir, store, quiet)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestTheCursorOutlastsTheProcess(t *testing.T) {
	dir := t.TempDir()
	c := openTestCursor(t, dir, "s1")
	c.complete(3, 1)
	c.complete(0, 1)
	c.complete(3, 17)
	c.complete(topology.MaxPartitions-1, 1)
	if err := c.Flush(); err != nil {
		t.Fatal(err)
	}
	again := openTestCursor(t, dir, "s1")
	if !again.has(0, 1) || !again.has(3, 17) || !again.has(topology.MaxPartitions-1, 1) {
		t.Errorf("read back as %v", again.completed)
	}
	if again.has(1, 1) || again.has(3, 1) || again.has(0, 2) {
		t.Errorf("%v has what was not completed", again.completed)
	}
	if openTestCursor(t, dir, "s2").has(0, 1) {
		t.Error("another store has completed what this one has")
	}
}

// TestTheCursorIsWrittenWithoutAStop checks that the cursor is written once the
// disk works again. It must not wait until the runner stops.
func TestTheCursorIsWrittenWithoutAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "not there yet")
		c := openTestCursor(t, dir, "s1")
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			c.Run(ctx)
		}()
		c.complete(5, 1)
		synctest.Wait()
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		after(t, 2*cursorRetryDelay)
		if !openTestCursor(t, dir, "s1").has(5, 1) {
			t.Error("not on disk, although there is one now")
		}
		cancel()
		<-ended
	})
}

func TestACursorThatCannotBeUsed(t *testing.T) {
	for name, content := range map[string]string{
		"empty":        "",
		"torn":         `{"format":1,"store":"s1","comp`,
		"zeroed":       string(make([]byte, 64)),
		"newer":        `{"format":2,"store":"s1","completed":{}}`,
		"nobody's":     `{"format":1,"completed":{"1":1}}`,
		"out of range": `{"format":1,"store":"s1","completed":{"16384":1}}`,
		"negative":     `{"format":1,"store":"s1","completed":{"-1":1}}`,
		"before all":   `{"format":1,"store":"s1","completed":{"1":0}}`,
		"no number":    `{"format":1,"store":"s1","completed":{"one":1}}`,
		"two of them":  `{"format":1,"store":"s1","completed":{"1":1}}{}`,
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "clusterkit-hooks.json"), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := OpenCursor(dir, "s1", quiet); !errors.Is(err, fault.ErrDataDir) {
				t.Errorf("got %v, want an error about the data directory", err)
			}
		})
	}
}

func FuzzDecodeHookCursor(f *testing.F) {
	f.Add([]byte(`{"format":1,"store":"s1","completed":{"0":1,"16383":99}}`))
	f.Add([]byte(`{"format":1,"store":"s1","completed":null}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, err := decodeHookCursor(data)
		if err != nil {
			return
		}
		for partition, began := range s.Completed {
			if partition < 0 || partition >= topology.MaxPartitions || began == 0 {
				t.Fatalf("decoded %v", s)
			}
		}
		encoded, err := s.encode()
		if err != nil {
			t.Fatal(err)
		}
		again, err := decodeHookCursor(encoded)
		if err != nil || !reflect.DeepEqual(again, s) {
			t.Fatalf("%+v was read back as %+v: %v", s, again, err)
		}
	})
}
