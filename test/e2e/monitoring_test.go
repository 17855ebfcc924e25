package e2e

import (
	"os/exec"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestDiskAlertsFireBeforeWritesAreRefused(t *testing.T) {
	t.Parallel()
	promtool := need.Program(t, "promtool")
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", "../../packaging/alerts_test.yaml").CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}
