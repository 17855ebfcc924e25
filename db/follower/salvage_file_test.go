package follower

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

func TestEachItemHasOneLineAfterAnyCut(t *testing.T) {
	path := filepath.Join(t.TempDir(), "items")
	save := func(f *file) string {
		if err := f.save("partition-0", []appdata.Item{{Key: "a"}, {Key: "b"}}); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	running := &file{path: path}
	want := save(running)
	for _, size := range []int{0, 5, len(want) / 2, len(want) - 5, len(want) - 1, len(want)} {
		for _, f := range []*file{running, {path: path}} {
			if err := os.Truncate(path, int64(size)); err != nil {
				t.Fatal(err)
			}
			if got := save(f); got != want {
				t.Fatalf("after a cut at %d, the file has %s", size, got)
			}
		}
	}
}

func TestTheFileLeavesFreeSpace(t *testing.T) {
	if !testdisk.KnowsFreeSpace() {
		t.Skip("the free space is unknown")
	}
	huge := &file{path: filepath.Join(t.TempDir(), "items"), size: 1 << 62}
	if err := huge.append(nil, []byte("line")); err == nil || !strings.Contains(err.Error(), "available space") {
		t.Errorf("got %v", err)
	}
}

func TestAnEditedFileLosesNothing(t *testing.T) {
	const item = `{"partition":"partition-0","key":"YQ=="}`
	for _, edited := range []string{"\ufeff" + item, item + "\r" + item, "{\n  \"key\": \"YQ==\"\n}", item + " # reviewed"} {
		f := &file{path: filepath.Join(t.TempDir(), "items")}
		if err := os.WriteFile(f.path, []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := f.save("partition-0", []appdata.Item{{Key: "b"}}); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(f.path); !strings.HasPrefix(string(got), edited+"\n{") {
			t.Errorf("%q has become %q", edited, got)
		}
	}
}
