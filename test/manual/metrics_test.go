package manual

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate the metrics reference")

const metricsPage = "docs/reference/metrics.md"

const metricsIntroduction = `<!-- Generated from the Prometheus registry: go test ./test/manual -run TestMetricsReference -update -->
# Metrics

Every node serves these Prometheus metrics at ~GET /metrics~. [Monitoring](../operate/monitoring.md) shows how to scrape and query them, and [Alerts](../operate/alerts.md) covers the supplied alert rules.

The ~clusterkit_~ metrics come from the library, and the ~kvstore_~ metrics from the store. ~kvnode~ also exports the standard ~go_~ and ~process_~ metrics.

Names that end in ~_total~ are counters, those that end in ~_duration_seconds~ are histograms, and all others are gauges. Labels are in parentheses. A metric with labels may have no series until its first event.
`

// metricSections assigns each metric to the first section that has a prefix of its name.
var metricSections = []struct{ title, prefixes string }{
	{"Requests", "kvstore_client kvstore_request kvstore_reads kvstore_limit kvstore_repeated kvstore_stuck kvstore_blocked kvstore_open clusterkit_http"},
	{"The library's DB", "clusterkit_db"},
	{"Raft and leases", "clusterkit_raft clusterkit_lease clusterkit_session"},
	{"Rebalancing", "clusterkit_moves clusterkit_hook kvstore_migration"},
	{"Storage", "kvstore_disk kvstore_log kvstore_apply kvstore_scrub kvstore_damaged kvstore_quarantined kvstore_partition_ kvstore_backup"},
	{"Memory and cache", "kvstore_memory kvstore_cache"},
	{"Process and certificates", "kvstore_node kvstore_uptime clusterkit_log clusterkit_certificate"},
	{"Cluster health and replication", "clusterkit_ kvstore_partitions kvstore_replication kvstore_copy"},
	{"Pub/Sub", "kvstore_pubsub"},
	{"Objects", "kvstore_object"},
}

func sectionOf(name string) string {
	for _, section := range metricSections {
		for prefix := range strings.FieldsSeq(section.prefixes) {
			if strings.HasPrefix(name, prefix) {
				return section.title
			}
		}
	}
	return ""
}

// entryOf returns the list item of a metric. It omits the type, which follows from the name: see [kindOf].
func entryOf(m metric) string {
	if len(m.labels) == 0 {
		return fmt.Sprintf("- `%s`: %s\n", m.name, m.help)
	}
	return fmt.Sprintf("- `%s` (%s): %s\n", m.name, strings.Join(m.labels, "; "), m.help)
}

func TestMetricsReference(t *testing.T) {
	entries := map[string]string{}
	for _, m := range storeMetrics(t) {
		entries[sectionOf(m.name)] += entryOf(m)
	}
	if entries[""] != "" {
		t.Fatalf("add these metrics to metricSections:\n%s", entries[""])
	}

	var page strings.Builder
	page.WriteString(strings.ReplaceAll(metricsIntroduction, "~", "`"))
	for _, section := range metricSections {
		fmt.Fprintf(&page, "\n## %s\n\n%s", section.title, entries[section.title])
	}

	if *update {
		if err := os.WriteFile("../../"+metricsPage, []byte(page.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, repository, metricsPage) != page.String() {
		t.Errorf("%s is out of date: run this test with -update", metricsPage)
	}
}
