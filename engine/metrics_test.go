package engine

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine/internal/slowdisk"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

func TestMetrics(t *testing.T) {
	n := &Node{metrics: newMetrics(), replicas: map[uint32]*Replica{}, storage: fakeStorage{}, disks: slowdisk.NewWatch(nil, nil), degraded: degraded.NewMonitor("a")}
	n.copies = newCopies(n, func(*clusterkit.Map) migration.Settings { return migration.Settings{BytesPerSecond: 1 << 20} })
	n.preserver = &preserver{dir: new(quarantine.Dir)}
	served := &Replica{id: 1}
	served.serving.Store(4)
	n.replicas[1], n.replicas[2] = served, &Replica{id: 2}
	registry := prometheus.NewRegistry()
	if err := n.metrics.register(n, registry); err != nil {
		t.Fatal(err)
	}
	n.metrics.reject(replication.BadChecksum)

	got := map[string]float64{}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			got[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	for name, want := range map[string]float64{
		"partitions":         2,
		"partitions_served":  1,
		"damaged_partitions": 0,
		"disk_slow":          0,
		"log_write_seconds":  0,

		"migration_throttle_bytes_per_second": 1 << 20,

		"replication_rejected_frames_total checksum": 1,
		"replication_rejected_frames_total epoch":    0,
	} {
		if value, ok := got[name]; !ok || value != want {
			t.Errorf("%s is %v, want %v", name, got[name], want)
		}
	}
}
