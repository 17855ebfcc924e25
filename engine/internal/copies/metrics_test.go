package copies

import (
	"errors"
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

func TestMetrics(t *testing.T) {
	m := newManager(t, migration.Settings{BytesPerSecond: 1 << 20})
	registry := prometheus.NewRegistry()
	if err := m.Register(registry); err != nil {
		t.Fatal(err)
	}
	m.metrics.failed(fmt.Errorf("wrapped: %w", errSnapshotGone))
	m.metrics.failed(errors.New("disk on fire"))
	m.metrics.in.Add(5)
	m.Sent("b", 7)

	got := map[string]float64{}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, metric := range f.GetMetric() {
			name := f.GetName()
			for _, l := range metric.GetLabel() {
				name += " " + l.GetValue()
			}
			got[name] = metric.GetCounter().GetValue() + metric.GetGauge().GetValue()
		}
	}
	for name, want := range map[string]float64{
		"migration_bytes_total in":            5,
		"migration_bytes_total out":           7,
		"migration_active copying snapshot":   0,
		"migration_failures_total gone":       1,
		"migration_failures_total other":      1,
		"migration_failures_total spoilt":     0,
		"migration_stuck":                     0,
		"migration_snapshots_given":           0,
		"migration_throttle_bytes_per_second": 1 << 20,
	} {
		if value, ok := got[name]; !ok || value != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
}
