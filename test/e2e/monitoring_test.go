package e2e

import (
	"os/exec"
	"testing"
)

func TestDiskAlertsFireBeforeWritesAreRefused(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", "../../packaging/alerts_test.yaml").CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
