//go:build compat

package compat

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// labelsWithKeys could contain key names. The upgrade page explains their removal.
var labelsWithKeys = []string{"kvstore_repeated_refusals{key}", "kvstore_repeated_refusals{limit}", "clusterkit_failing_replicas{error}"}

// A scrape lacks the metrics that appear only after an event, so this test compares what
// the packages register.
func TestCompatRegisteredMetrics(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "metrics")
	build := gobuild.Command(t.Context(), binary, "internal/testkit/compat/testdata/metrics/main.go")
	build.Dir = checkout // the main module has the program's dependencies
	output(t, build)
	today := registeredMetrics(t, binary)
	forEach(t, release.Since(1), func(t *testing.T, commit string) {
		old := registeredMetrics(t, release.BuildAgainst(t, commit, "testdata/metrics/main.go"))
		old = slices.DeleteFunc(old, func(name string) bool { return slices.Contains(labelsWithKeys, name) })
		requireKept(t, "metric", old, today, 80)
	})
}

// registeredMetrics returns the name of each metric, and name{label} for each of its labels.
func registeredMetrics(t *testing.T, binary string) (names []string) {
	t.Helper()
	for desc := range strings.Lines(output(t, isolated(t, binary))) {
		name, labels := find(`fqName: "(\w+)"`, desc), find(`variableLabels: \{(.*?)\}`, desc)
		if len(name) != 1 || len(labels) != 1 {
			t.Fatalf("cannot parse %q", desc)
		}
		names = append(names, name[0])
		for _, label := range find(`(\w+)`, labels[0]) {
			names = append(names, name[0]+"{"+label+"}")
		}
	}
	return names
}

// metrics returns the metrics of a scrape that depend on no event: the gauges, and those
// without labels.
func (n node) metrics(t *testing.T) []string {
	t.Helper()
	scrape := n.call(t, http.MethodGet, "/metrics").body
	return slices.Concat(find(`^# TYPE (\w+) gauge$`, scrape), find(`^(\w+) `, scrape))
}
