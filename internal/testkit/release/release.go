// Package release lists the released commits, and builds their programs from the git
// history for "make compat". Sources and programs stay in clusterkit/releases under
// [os.UserCacheDir], which may be deleted between runs.
package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
)

// The commits of the first releases with each protocol version.
const (
	Protocol0 = "d6d9e75"
	Protocol1 = "1001d72"
	Protocol2 = "a5935e3"
)

// Release is a commit whose data and whose users' programs must keep working.
type Release struct {
	Number   string // as in the manual
	Commit   string
	Protocol int // the latest protocol version that it knows
}

// All lists the releases, oldest first.
var All = []Release{
	{"0.0.1", Protocol0, 0},
	{"0.1.0", Protocol1, 1},
	{"0.2.0", Protocol2, 2},
}

// Since returns the releases with the given protocol version or a later one.
func Since(protocol int) []Release {
	for i, r := range All {
		if r.Protocol >= protocol {
			return All[i:]
		}
	}
	return nil
}

// Source returns the directory with the files of a release. All tests share it, so the
// caller must not change it.
func Source(t *testing.T, commit string) string {
	t.Helper()
	return cached(t, filepath.Join(commit, "source"), func(dir string) {
		archive := filepath.Join(t.TempDir(), "source.tar")
		git := exec.CommandContext(t.Context(), "git", "archive", "--prefix", filepath.Base(dir)+"/", "--output", archive, commit)
		git.Dir = run(t, ".", "git", "rev-parse", "--show-toplevel")
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatalf("read release %s (a shallow clone needs git fetch --unshallow): %v\n%s", commit, err, out)
		}
		run(t, filepath.Dir(dir), "tar", "-xf", archive)
	})
}

// Build returns the path of a program of a release, such as "cmd/kvnode". The program has
// no race detector, whatever GOFLAGS says.
func Build(t *testing.T, commit, program string) string {
	t.Helper()
	return cached(t, filepath.Join(commit, runtime.Version()+"-"+runtime.GOARCH, program), func(binary string) {
		build(t, Source(t, commit), binary, "./"+program)
	})
}

// BuildEdited is like [Build], with edits of the source. It is for data that the released
// program writes only after a long time.
func BuildEdited(t *testing.T, commit, program string, edits ...mutation.Edit) string {
	t.Helper()
	source, dir := Source(t, commit), t.TempDir()
	overlay, err := mutation.OverlayFor(source, dir, edits)
	must(t, err)
	binary := filepath.Join(dir, filepath.Base(program))
	build(t, source, binary, "-overlay", overlay, "./"+program)
	return binary
}

// BuildAgainst builds the program in one Go file with the packages of a release, and
// returns its path.
func BuildAgainst(t *testing.T, commit, file string) string {
	t.Helper()
	file, err := filepath.Abs(file)
	must(t, err)
	binary := filepath.Join(t.TempDir(), filepath.Base(filepath.Dir(file)))
	build(t, Source(t, commit), binary, file)
	return binary
}

// build compiles like a plain "go build", so both share the dependencies in Go's build cache.
func build(t *testing.T, source, binary string, args ...string) {
	t.Helper()
	run(t, source, append([]string{"go", "build", "-race=false", "-buildvcs=false", "-ldflags=-w", "-o", binary}, args...)...)
}

// cached returns the path of a file or directory in the cache, and calls create if it is
// missing. Other processes wait meanwhile. The entry appears only when create has returned.
func cached(t *testing.T, name string, create func(path string)) string {
	t.Helper()
	root, err := os.UserCacheDir()
	must(t, err)
	path := filepath.Join(root, "clusterkit", "releases", name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	lock, err := os.Create(path + ".lock")
	must(t, err)
	defer func() { must(t, lock.Close()) }()
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	if _, err := os.Stat(path); err == nil {
		return path
	}
	// The name is unique because a command of an interrupted test may still be writing.
	scratch, err := os.MkdirTemp(filepath.Dir(path), "partial-") //nolint:usetesting // a rename needs the same file system
	must(t, err)
	defer func() { must(t, os.RemoveAll(scratch)) }()
	partial := filepath.Join(scratch, filepath.Base(path))
	create(partial)
	must(t, os.Rename(partial, path))
	return path
}

func run(t *testing.T, dir string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v in %s: %v\n%s", command, dir, err, out)
	}
	return strings.TrimSpace(string(out))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
