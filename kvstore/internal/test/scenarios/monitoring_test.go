package scenarios

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// TestAlertsAndDashboard checks that the metrics and labels exist which the alert rules and the dashboard
// use, and that the documentation explains each alert.
func TestAlertsAndDashboard(t *testing.T) {
	var series []string
	app := objects.NewApp() // only a node with methods has their metrics
	objects.Method(objects.Define[int](app, "number"), "read", func(_ *objects.Call, n *int, _ objects.None) (int, error) { return *n, nil })
	config := kvtest.Config{Nodes: 1, Open: app.Open, Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1}}
	run(t, config, func(_ *testing.T, w *world) {
		w.refuseRepeatedly("node-1", "SETRANGE", "key", beyondValues, "x") // only then is there a series
		w.Request("node-1", "PUT", "/v1/backup/lease", `{"backup":"b","writer":"w","destination":"d"}`)
		w.Disk("node-1").SetFree(340 << 20)
		w.awaitStatus("a degraded node", func(s *client.Status) bool { return s.Nodes[0].Degraded != "" })
		series = strings.Split(w.Get("node-1", "/metrics"), "\n")
	})
	read := func(file string) string {
		text, err := os.ReadFile("../../../../" + file)
		must(t, "read", err)
		return string(text)
	}

	rules := read("packaging/alerts.yaml")
	used := regexp.MustCompile(`((?:clusterkit|kvstore|process)_\w+)(?:\{(\w+)=\\?"(\w+)\\?"\})?`).FindAllStringSubmatch(rules+read("packaging/dashboard.json"), -1)
	if len(used) < 15 {
		t.Errorf("only %d metrics were found", len(used))
	}
	for _, use := range used {
		if use[1] == "clusterkit_cluster" { // a label
			continue
		}
		if strings.HasPrefix(use[1], "kvstore_disk_") && !testdisk.KnowsFreeSpace() {
			continue
		}
		if !slices.ContainsFunc(series, func(line string) bool {
			rest, found := strings.CutPrefix(line, use[1])
			return found && strings.ContainsAny(rest[:1], "{ ") && (use[2] == "" || strings.Contains(rest, use[2]+`="`+use[3]+`"`))
		}) {
			t.Errorf("no node has %s", use[0])
		}
	}
	alerts, explained := regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(rules, -1), read("docs/operate/alerts.md")
	if len(alerts) == 0 {
		t.Error("no alerts were found")
	}
	for _, alert := range alerts {
		if !strings.Contains(explained, "\n## "+alert[1]+"\n") {
			t.Errorf("docs/operate/alerts.md does not explain %s", alert[1])
		}
	}
}
