package pubsub

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// reason says why a subscriber is disconnected.
type reason string

const (
	// reasonSlow: the subscriber reads so slowly that its queued messages exceed a limit on memory.
	reasonSlow reason = "slow"
	// reasonLoss: a message was lost, or may have been.
	reasonLoss reason = "loss"
	// reasonNodeDown: a node has died or restarted, and may not have sent all its messages.
	reasonNodeDown reason = "node_down"
	// reasonSilence: a node does not answer, or this one has no lease.
	reasonSilence reason = "silence"
	// reasonRights: the subscriber's user has lost the right to one of its subscriptions.
	reasonRights reason = "rights"
)

type metrics struct {
	published, delivered, batches, brokenLinks prometheus.Counter
	disconnects                                *prometheus.CounterVec
	gauges                                     []prometheus.Collector
}

func newMetrics(b *Broker) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	gauge := func(name, help string, read func() int) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
			b.mu.Lock()
			defer b.mu.Unlock()
			return float64(read())
		})
	}
	m := &metrics{
		published:   counter("pubsub_published_total", "Messages published by this node's clients."),
		delivered:   counter("pubsub_delivered_total", "Messages queued for this node's subscribers, counted once per subscription."),
		batches:     counter("pubsub_batches_total", "Batches of messages that this node has sent to other nodes."),
		brokenLinks: counter("pubsub_broken_links_total", "Failures to forward messages to another node."),
		disconnects: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "pubsub_disconnects_total",
			Help: "Subscribers that this node has disconnected, by reason.",
		}, []string{"reason"}),
		gauges: []prometheus.Collector{
			gauge("pubsub_subscribers", "Connections to this node that have subscriptions.", func() int { return len(b.subscribers) }),
			gauge("pubsub_subscriptions", "Subscriptions on this node.", func() int { return b.subscriptions.count }),
			gauge("pubsub_queued_bytes", "Memory used by messages that are queued for subscribers.", func() int { return b.queues.bytes }),
		},
	}
	for _, why := range []reason{reasonSlow, reasonLoss, reasonNodeDown, reasonSilence, reasonRights} {
		m.disconnects.WithLabelValues(string(why))
	}
	return m
}

func (m *metrics) register(r prometheus.Registerer) error {
	var errs []error
	for _, c := range append(m.gauges, m.published, m.delivered, m.batches, m.brokenLinks, m.disconnects) {
		errs = append(errs, r.Register(c))
	}
	return errors.Join(errs...)
}
