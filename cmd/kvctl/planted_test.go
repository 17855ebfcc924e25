//go:build planted

package main

import (
	"os/exec"
	"regexp"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

// TestPlanted breaks one rule of the continuous backup at a time, and demands that a check fails.
func TestPlanted(t *testing.T) {
	finding := regexp.MustCompile(`wrong (restore|gap).*`)
	for _, rule := range mutation.BackupRules {
		t.Run(rule.Name, func(t *testing.T) {
			overlay, err := mutation.OverlayOf(t.TempDir(), rule.Edits)
			must(t, "break the rule", err)
			out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", overlay,
				"-run=^TestEveryRestoredMomentIsConsistent$", "-failfast", "-seeds=3").CombinedOutput()
			if err == nil || !finding.Match(out) {
				t.Fatalf("no check notices that %s:\n%s", rule.Broken, out)
			}
			t.Logf("%s", finding.Find(out))
		})
	}
}
