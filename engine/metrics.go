package engine

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/quarantine"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// metrics holds the metrics of a node. Other nodes and clients cannot cause new
// label values, so the number of time series is bounded.
type metrics struct {
	// rejected and stale count invalid and outdated messages from other nodes.
	rejected *prometheus.CounterVec
	stale    prometheus.Counter
	// compared counts comparisons of copies, by outcome.
	compared *prometheus.CounterVec
	// peerLatency has one series for each other node of the map.
	peerLatency *peerLatency
}

// outcomes are the metric labels of the verdicts.
var outcomes = [...]string{partition.Undecided: "undecided", partition.Equal: "equal", partition.Different: "different"}

func newMetrics() *metrics {
	m := &metrics{
		rejected: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "replication_rejected_frames_total",
			Help: "Invalid replication frames and connections that this node rejected, by reason.",
		}, []string{"reason"}),
		stale: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "replication_stale_messages_total",
			Help: "Messages from earlier epochs, for example from a deposed primary.",
		}),
		compared: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "copy_comparisons_total",
			Help: "Replica consistency checks that this node ran as the primary. A different replica is replaced, and an undecided check is retried.",
		}, []string{"outcome"}),
		peerLatency: newPeerLatency(),
	}
	for _, outcome := range outcomes {
		m.compared.WithLabelValues(outcome)
	}
	for _, reason := range replication.Reasons {
		m.rejected.WithLabelValues(string(reason))
	}
	return m
}

// reject counts a refused frame or connection.
func (m *metrics) reject(reason replication.Reason) {
	m.rejected.WithLabelValues(string(reason)).Inc()
}

// register registers the metrics. The gauges read their values from the node
// when they are collected.
func (m *metrics) register(n *Node, to prometheus.Registerer) error {
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	}
	errs := []error{n.copies.Register(to)}
	for _, c := range []prometheus.Collector{
		m.rejected, m.stale, m.compared, m.peerLatency,
		gauge("partitions", "Partitions with a replica on this node.", func() float64 { return float64(len(n.allReplicas())) }),
		gauge("partitions_served", "Partitions that this node serves as the primary.", func() float64 {
			served := 0
			for _, r := range n.allReplicas() {
				if r.serving.Load() != 0 {
					served++
				}
			}
			return float64(served)
		}),
		gauge("disk_slow", "1 while this node's disk is much slower than those of the other nodes.", func() float64 {
			if n.DiskSlow() {
				return 1
			}
			return 0
		}),
		gauge("quarantined_replicas", "Quarantined replicas on this node with acknowledged writes that the cluster has certainly or possibly lost.",
			func() float64 { return float64(n.Quarantine().Count(quarantine.Certain, quarantine.Possible)) }),
		gauge("log_write_seconds", "Typical latency of a WAL write, including fsync, over the last second; 0 if the WAL is idle.",
			func() float64 { return n.disks.Latency().Seconds() }),
		gauge("damaged_partitions", "Corrupted replicas on this node. They are repaired automatically if another complete replica is available.",
			func() float64 { return float64(len(n.storage.DamagedPartitions())) }),
	} {
		errs = append(errs, to.Register(c))
	}
	return errors.Join(errs...)
}
