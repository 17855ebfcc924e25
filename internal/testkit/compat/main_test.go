//go:build compat

package compat

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

const (
	module = "github.com/skshohagmiah/clusterkit"
	// checkout is the root of today's source.
	checkout = "../../.."
)

func goTool(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir = dir
	return output(t, cmd)
}

// isolated returns a command that sees none of the developer's settings or logins.
func isolated(t *testing.T, binary string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"HOME=" + cmd.Dir}
	return cmd
}

// output runs a command that must succeed, and returns its standard output.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

func forEach(t *testing.T, releases []release.Release, test func(t *testing.T, commit string)) {
	t.Helper()
	if len(releases) == 0 {
		t.Fatal("there is no release to compare with")
	}
	for _, r := range releases {
		t.Run(r.Number, func(t *testing.T) { test(t, r.Commit) })
	}
}

// requireAtLeast keeps a test from passing because it failed to read a list.
func requireAtLeast(t *testing.T, what string, found, least int) {
	t.Helper()
	t.Logf("%s: %d found", what, found)
	if found < least {
		t.Fatalf("want at least %d: the test does not read the whole list", least)
	}
}

// requireKept checks that all old names still exist, and that there are at least this many.
func requireKept(t *testing.T, what string, old, today []string, least int) {
	t.Helper()
	old = slices.Compact(slices.Sorted(slices.Values(old)))
	requireAtLeast(t, what, len(old), least)
	for _, name := range old {
		if !slices.Contains(today, name) {
			t.Errorf("%s %s is gone", what, name)
		}
	}
}

// find returns the first group of each match. ^ and $ match at each line.
func find(pattern, text string) []string {
	var found []string
	for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	return found
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
