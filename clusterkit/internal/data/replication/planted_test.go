//go:build planted

package replication_test

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
)

// TestPlanted breaks one rule at a time, and demands that another test of this package fails.
func TestPlanted(t *testing.T) {
	failure := regexp.MustCompile(`(?m)(?:^--- FAIL: |running tests:\s+)(\w+)`) // a livelock times out
	for _, rule := range mutation.LibraryRules {
		t.Run(rule.Name, func(t *testing.T) {
			overlay, err := mutation.OverlayOf(t.TempDir(), rule.Edits)
			if err != nil {
				t.Fatal(err)
			}
			output, _ := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-count=1", "-timeout=3m", "-failfast", ".", "-seeds=30").CombinedOutput()
			found := failure.FindSubmatch(output)
			if found == nil {
				t.Fatalf("no test notices that %s:\n%.2000s", rule.Broken, output)
			}
			t.Logf("%s: found by %s", rule.Name, found[1])
		})
	}
}
