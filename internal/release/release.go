// Package release builds the programs of earlier releases from the git history, for tests
// of upgrades.
package release

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The commits of the releases, named after their protocol versions.
const (
	Protocol0 = "d6d9e75"
	Protocol1 = "1001d72"
)

// Build builds a program of a release, such as "cmd/kvnode", and returns its path. The
// checkout needs its whole history.
func Build(t *testing.T, commit, program string) string {
	t.Helper()
	run := func(dir string, command ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("build release %s (a shallow clone needs git fetch --unshallow): %v: %v\n%s", commit, command, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	source := t.TempDir()
	archive, binary := filepath.Join(source, "source.tar"), filepath.Join(t.TempDir(), filepath.Base(program))
	run(run(".", "git", "rev-parse", "--show-toplevel"), "git", "archive", "--output", archive, commit)
	run(source, "tar", "-xf", archive)
	run(source, "go", "build", "-buildvcs=false", "-o", binary, "./"+program)
	return binary
}
