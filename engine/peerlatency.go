package engine

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
)

// peerLatency is the metric for the replication latency of each follower, as an [ackTimer] samples it.
type peerLatency struct {
	*prometheus.HistogramVec
	// byNode has the prometheus.Observer of each node, because a lookup by label allocates.
	byNode sync.Map
}

func newPeerLatency() *peerLatency {
	return &peerLatency{HistogramVec: prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "replication_duration_seconds",
		Help:    "Sampled time from appending a write on this primary until a follower acknowledges that it is on disk, up to 2 s.",
		Buckets: prometheus.ExponentialBuckets(250e-6, 2, 14),
	}, []string{"peer"})}
}

func (p *peerLatency) observe(node string, took time.Duration) {
	cached, _ := p.byNode.Load(node)
	series, ok := cached.(prometheus.Observer)
	if !ok {
		series = p.WithLabelValues(node)
		p.byNode.Store(node, series)
	}
	series.Observe(took.Seconds())
}

// forgetRemoved deletes the series of the nodes that have left the cluster.
func (p *peerLatency) forgetRemoved(m *clusterkit.Map) {
	for key := range p.byNode.Range {
		if node, _ := key.(string); m.Node(node) == nil {
			p.byNode.Delete(node)
			p.DeleteLabelValues(node)
		}
	}
}
