// Package release lists the released commits, and builds the programs of the last one from the
// git history, for "make compat" and for recording golden data. Sources and programs stay in
// clusterkit/releases under [os.UserCacheDir], which may be deleted between runs.
package release

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

// Release is a commit whose stored data must open in every later release.
type Release struct {
	Number   string // as in the manual
	Commit   string
	Protocol int // the latest protocol version that it knows
}

// All lists the releases, oldest first.
var All = []Release{
	{"0.0.1", "d6d9e75", 0},
	{"0.1.0", "1001d72", 1},
	{"0.2.0", "a5935e3", 2},
	{"0.3.0", "955e230", 3},
	{"0.4.0", "f0b6657", 4},
	{"0.5.0", "8106e75", 5},
	{"0.6.0", "44e9487", 6},
}

// Last returns the last release. Only its nodes can run beside those of this tree.
func Last() Release { return All[len(All)-1] }

// Source returns the directory with the files of the last release. All tests share it, so the
// caller must not change it.
func Source(t *testing.T) string {
	t.Helper()
	commit := Last().Commit
	return cached(t, commit, "source", func(dir string) {
		archive := filepath.Join(t.TempDir(), "source.tar")
		git := exec.CommandContext(t.Context(), "git", "archive", "--prefix", filepath.Base(dir)+"/", "--output", archive, commit)
		git.Dir = run(t, ".", exec.CommandContext(t.Context(), "git", "rev-parse", "--show-toplevel"))
		if out, err := git.CombinedOutput(); err != nil {
			t.Fatalf("read release %s (a shallow clone needs git fetch --unshallow): %v\n%s", commit, err, out)
		}
		run(t, filepath.Dir(dir), exec.CommandContext(t.Context(), "tar", "-xf", archive))
	})
}

// Build returns the path of a program of the last release, such as "cmd/kvnode". The program has
// no race detector, whatever GOFLAGS says.
func Build(t *testing.T, program string) string {
	t.Helper()
	return build(t, filepath.Base(program), "./"+program)
}

// BuildAgainst builds the program in one Go file with the packages of the last release, and
// returns its path.
func BuildAgainst(t *testing.T, file string) string {
	t.Helper()
	file, err := filepath.Abs(file)
	must(t, err)
	text, err := os.ReadFile(file)
	must(t, err)
	return build(t, filepath.Base(filepath.Dir(file))+"-"+digest(text), file)
}

// EditedNode returns a kvnode of the last release that leaves data which the released one leaves
// only after a long time, or by chance:
//
//   - Raft takes a snapshot after every change, not after thousands.
//   - A transaction hangs after all participants have committed their intents, and logs "stalled".
//     It hangs before its decision if its keys end in "undecided", and after the commit of the
//     decision if they end in "committed".
//   - A large request whose keys end in "staged" hangs before its decision, when the participants
//     have stored all its writes.
func EditedNode(t *testing.T) string {
	t.Helper()
	kvnode := Build(t, "cmd/kvnode")
	link := filepath.Join(t.TempDir(), editedName)
	must(t, os.Symlink(kvnode, link))
	return link
}

// Compile calls do with the directory and the flags for a go command on the last release. With these
// flags, all commands share one compilation. Other callers wait meanwhile, so that they do too.
// The command also needs the environment of [Environ].
func Compile(t *testing.T, do func(source string, flags []string)) {
	t.Helper()
	source := Source(t)
	dir, lock, err := gobuild.Lock(filepath.Join("releases", Last().Commit, "overlay"))
	must(t, err)
	defer func() { must(t, lock.Close()) }()
	overlay, err := mutation.OverlayFor(source, dir, edits)
	must(t, err)
	do(source, []string{"-race=false", "-overlay", overlay, quickly})
}

// quickly saves a quarter of the time to compile: no inlining, and no data for debuggers. It leaves
// out the dependencies, which the release shares with this tree in Go's build cache.
const quickly = "-gcflags=github.com/skshohagmiah/clusterkit/...=-l -dwarf=false"

// build returns the path of the program with this name, and builds it from main if it is missing.
func build(t *testing.T, name, main string) string {
	t.Helper()
	commit := Last().Commit
	variant := digest(fmt.Append(nil, runtime.Version(), runtime.GOARCH, edits))
	return cached(t, filepath.Join(commit, variant, name), name, func(binary string) {
		Compile(t, func(source string, flags []string) {
			cmd := gobuild.Command(t.Context(), binary, append(flags, main)...)
			cmd.Env = Environ()
			run(t, source, cmd)
		})
	})
}

func digest(data []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(data)) }

// cached returns the path of a file or directory in a folder of the cache, and calls create if it
// is missing. Other callers for that folder wait meanwhile. The entry appears only when create has returned.
func cached(t *testing.T, folder, name string, create func(path string)) string {
	t.Helper()
	dir, lock, err := gobuild.Lock(filepath.Join("releases", folder))
	must(t, err)
	defer func() { must(t, lock.Close()) }()
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); err == nil {
		return path
	}
	// The name is unique because a command of an interrupted test may still be writing.
	scratch, err := os.MkdirTemp(dir, "partial-") //nolint:usetesting // a rename needs the same file system
	must(t, err)
	defer func() { must(t, os.RemoveAll(scratch)) }()
	partial := filepath.Join(scratch, name)
	create(partial)
	must(t, os.Rename(partial, path))
	return path
}

func run(t *testing.T, dir string, cmd *exec.Cmd) string {
	t.Helper()
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v in %s: %v\n%s", cmd, dir, err, out)
	}
	return strings.TrimSpace(string(out))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
