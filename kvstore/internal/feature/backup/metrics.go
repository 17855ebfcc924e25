package backup

import "github.com/prometheus/client_golang/prometheus"

var lastCutAge = prometheus.NewDesc("backup_last_cut_age_seconds",
	"Age of a continuous backup's last stored cut. Only the primary of partition 0 reports it.", []string{"destination"}, nil)

// Describe implements [prometheus.Collector].
func (s *Service) Describe(to chan<- *prometheus.Desc) { to <- lastCutAge }

// Collect implements [prometheus.Collector].
func (s *Service) Collect(to chan<- prometheus.Metric) {
	if replica := s.core.Engine.Replica(0); replica == nil || replica.Serving() == 0 {
		return
	}
	for destination, age := range s.leases.cutAges() {
		m, err := prometheus.NewConstMetric(lastCutAge, prometheus.GaugeValue, age, destination)
		if err == nil { // else the label is not UTF-8
			to <- m
		}
	}
}
