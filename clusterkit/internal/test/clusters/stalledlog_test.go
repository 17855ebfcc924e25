package clusters_test

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// stallingLog blocks its writers from stall until resume.
type stallingLog struct {
	lockedBuffer
	stalled atomic.Bool
	resumed chan struct{}
}

func (l *stallingLog) Write(p []byte) (int, error) {
	if l.stalled.Load() {
		<-l.resumed
	}
	return l.lockedBuffer.Write(p)
}

// metricValue returns the value of the series with that name, and with that value of its only label.
func metricValue(t *testing.T, from prometheus.Gatherer, name, label string) float64 {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	t.Fatalf("there is no metric %s %s", name, label)
	return 0
}

func TestStalledLoggersPreventNeitherFailoverNorStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &stallingLog{resumed: make(chan struct{})}
		c := clustertest.New(t, clustertest.Config{Nodes: 3, Options: func(o *clusterkit.Options) {
			o.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		}})
		c.WaitHealthy()
		log.stalled.Store(true)
		leader := c.Node(c.Leader())
		for range 11_000 {
			leader.Logger().Info("a line of the application")
		}
		follower := "node-1"
		if follower == leader.GetMyNodeID() {
			follower = "node-2"
		}
		c.Kill(follower)
		c.WaitFor("the failover", func(m *clusterkit.Map) bool {
			return !m.Node(follower).Alive && m.Health().Unavailable == 0
		}, leader.GetMyNodeID())
		if dropped := metricValue(t, leader.Options().Gatherer, "clusterkit_log_lines_dropped_total", ""); dropped < 999 {
			t.Errorf("the metric counts %v dropped lines, want 999 or more", dropped)
		}
		c.Stop(leader.GetMyNodeID())

		close(log.resumed)
		c.Eventually("the report of the dropped lines", func() bool { return strings.Contains(log.String(), "log lines were dropped") })
	})
}
