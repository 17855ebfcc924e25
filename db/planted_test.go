//go:build planted

package db_test

import (
	"cmp"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

// TestPlanted breaks one rule at a time, and demands that another test of this package fails.
func TestPlanted(t *testing.T) {
	for _, rule := range mutation.LibraryRules {
		t.Run(rule.Name, func(t *testing.T) {
			t.Parallel()
			binary := buildBroken(t, rule)
			tests := likeliestFirst(t, binary, rule)
			if test := firstFailure(t, binary, tests, "-test.short"); test != "" {
				t.Logf("found with -short by %s", test)
			} else if test := firstFailure(t, binary, tests, "-seeds=30"); test != "" {
				t.Logf("found only without -short, by %s", test)
			} else {
				t.Errorf("no test notices that %s", rule.Broken)
			}
		})
	}
}

// buildBroken returns the path of this package's test binary, with one rule broken.
func buildBroken(t *testing.T, rule mutation.Rule) string {
	dir := t.TempDir()
	overlay, err := mutation.OverlayOf(dir, rule.Edits)
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "broken.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-s", "-overlay", overlay, "-o", binary)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return binary
}

// stem matches the beginning of a word, so that "evicts" resembles "evicted".
var stem = regexp.MustCompile(`\b[a-z]{4,5}`)

// likeliestFirst returns all tests, beginning with those whose names share the most words with the rule.
// The order only saves time.
func likeliestFirst(t *testing.T, binary string, rule mutation.Rule) []string {
	out, err := exec.CommandContext(t.Context(), binary, "-test.list=^Test").Output()
	if err != nil {
		t.Fatal(err)
	}
	tests := strings.Fields(string(out))
	scores := map[string]float64{}
	for _, word := range stem.FindAllString(rule.Name+" "+rule.Broken+" "+filepath.Base(rule.Edits[0].File), -1) {
		matching := slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return !strings.Contains(strings.ToLower(test), word) })
		for _, test := range matching {
			scores[test] += 1 / float64(len(matching)) // a rare word counts more
		}
	}
	slices.SortStableFunc(tests, func(a, b string) int { return cmp.Compare(scores[b], scores[a]) })
	return tests
}

// firstFailure returns the first test that fails, or "". A livelock times out. Each test has its own
// process and timeout, because all tests together could reach it without any fault.
func firstFailure(t *testing.T, binary string, tests []string, flag string) string {
	for _, test := range tests {
		out, err := exec.CommandContext(t.Context(), binary, "-test.run=^"+test+"$", "-test.failfast", "-test.timeout=3m", flag).CombinedOutput()
		if err != nil && strings.Contains(string(out), test) {
			return test
		}
	}
	return ""
}
