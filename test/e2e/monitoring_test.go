package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestAlertsFireForEachCluster(t *testing.T) {
	t.Parallel()
	promtool := need.Program(t, "promtool")
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", "../../packaging/alerts_test.yaml").CombinedOutput(); err != nil {
		t.Errorf("%v:\n%s", err, out)
	}
}

// A metric without the filter would mix the nodes of all clusters that Prometheus scrapes.
func TestDashboardShowsOnlyTheSelectedCluster(t *testing.T) {
	t.Parallel()
	const filter = ` and on (job, instance) clusterkit_cluster_info{clusterkit_cluster="$cluster"}`
	text, err := os.ReadFile("../../packaging/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("%d panels: %v", len(dashboard.Panels), err)
	}
	metric := regexp.MustCompile(`(clusterkit|kvstore|process)_\w+`)
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			rest := strings.NewReplacer(filter, "", "kvstore_node_info", "").Replace(target.Expr) // that one only adds labels
			if metrics := metric.FindAllString(rest, -1); len(metrics) != strings.Count(target.Expr, filter) {
				t.Errorf("%s: each of %v must be filtered by the cluster: %s", panel.Title, metrics, target.Expr)
			}
		}
	}
}
