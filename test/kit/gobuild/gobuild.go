// Package gobuild builds the programs that tests run. It adds no flags for the compiler, so the
// programs share their packages with the tests in Go's build cache. GOFLAGS applies, and -race
// in it gives them the race detector.
//
// Shared programs stay in clusterkit under [os.UserCacheDir], which may be deleted between runs.
package gobuild

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

const mainModule = "github.com/skshohagmiah/clusterkit"

// Program returns the path of a program of this module, such as "cmd/kvnode", with the edits
// applied to its source. The tests of all packages share the file, so the caller must not change it.
func Program(tb testing.TB, dir string, edits ...mutation.Edit) string {
	tb.Helper()
	binary, err := Shared(dir, edits...)
	if err != nil {
		tb.Fatal(err)
	}
	return binary
}

// builds has a function for each program that this process has asked for. It builds at its first call.
var builds sync.Map

// Shared is like [Program], for a caller without a test, such as TestMain.
func Shared(dir string, edits ...mutation.Edit) (string, error) {
	once := sync.OnceValues(func() (string, error) { return update(dir, edits) })
	build, _ := builds.LoadOrStore(fmt.Sprintf("%q %q", dir, edits), once)
	return build.(func() (string, error))()
}

// update builds a program into the cache. Go does not link it again if it is up to date.
func update(dir string, edits []mutation.Edit) (binary string, err error) {
	settings, err := exec.Command("go", "env", "GOFLAGS", "CGO_ENABLED").Output()
	if err != nil {
		return "", fmt.Errorf("go env: %w", err)
	}
	// The caller may be in a nested module, which replaces the main one with its directory.
	listed, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", mainModule).Output()
	if err != nil {
		return "", fmt.Errorf("go list -m %s: %w", mainModule, err)
	}
	root := strings.TrimSpace(string(listed))

	// Programs of one variant share a lock. Built side by side, each would compile their common packages.
	variant := sha256.Sum256(fmt.Appendf(settings, "%q %q", root, edits))
	cache, lock, err := Lock(fmt.Sprintf("programs/%x", variant[:8]))
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	args := []string{"./" + dir}
	if len(edits) > 0 { // otherwise an overlay in GOFLAGS applies
		overlay, err := mutation.OverlayFor(root, cache, edits)
		if err != nil {
			return "", err
		}
		args = append([]string{"-overlay", overlay}, args...)
	}
	binary = filepath.Join(cache, "bin", dir, filepath.Base(dir))
	cmd := Command(context.Background(), binary, args...)
	cmd.Dir = root
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", dir, err, out)
	}
	return binary, nil
}

// Command returns a "go build" for a program that is not shared. It leaves out the symbols and
// the data for debuggers, which take most of the time to link. Stack traces need neither.
func Command(ctx context.Context, output string, args ...string) *exec.Cmd {
	flags := []string{"build", "-buildvcs=false", "-ldflags=-s -w", "-o", output}
	return exec.CommandContext(ctx, "go", append(flags, args...)...)
}

// Lock creates a directory in the cache if it is missing, and returns its path. Other callers
// for that directory, in any process, wait until this one closes the lock.
func Lock(name string) (dir string, lock *os.File, err error) {
	root, err := os.UserCacheDir()
	if err != nil {
		return "", nil, err
	}
	dir = filepath.Join(root, "clusterkit", name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", nil, err
	}
	lock, err = os.Open(dir)
	if err != nil {
		return "", nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", nil, errors.Join(err, lock.Close())
	}
	return dir, lock, nil
}
