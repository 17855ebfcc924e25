package voters

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/hashicorp/raft"
)

// slowDispatch delays Raft's leader after it has sent an entry, and before it applies a new
// configuration. Raft records a metric at exactly that point.
type slowDispatch struct{ metrics.BlackholeSink }

func (*slowDispatch) AddSampleWithLabels(key []string, _ float32, _ []metrics.Label) {
	if slices.Contains(key, "dispatchLog") {
		<-time.After(10 * time.Millisecond)
	}
}

func setMetricSink(t *testing.T, sink metrics.MetricSink) {
	if _, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, sink); err != nil {
		t.Fatal(err)
	}
}

// startServer starts a member of a cluster in which "a" leads, "b" votes, and "c" does not.
func startServer(t *testing.T, transport *raft.InmemTransport) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(transport.LocalAddr())
	config.LogOutput = io.Discard
	if config.LocalID != "a" {
		config.HeartbeatTimeout = time.Hour
		config.ElectionTimeout = time.Hour
	}
	store := raft.NewInmemStore()
	snapshots := raft.NewInmemSnapshotStore()
	servers := []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c", Suffrage: raft.Nonvoter}}
	if err := raft.BootstrapCluster(config, store, store, snapshots, transport, raft.Configuration{Servers: servers}); err != nil {
		t.Fatal(err)
	}
	server, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Shutdown().Error() })
	return server
}

func TestAPromotionCommitsAfterAnEarlyAcknowledgement(t *testing.T) {
	setMetricSink(t, &slowDispatch{})
	defer setMetricSink(t, &metrics.BlackholeSink{})
	synctest.Test(t, func(t *testing.T) {
		_, a := raft.NewInmemTransport("a")
		_, b := raft.NewInmemTransport("b")
		_, c := raft.NewInmemTransport("c")
		a.Connect("b", b)
		a.Connect("c", c)
		leader := startServer(t, a)
		startServer(t, b)
		startServer(t, c)
		<-leader.LeaderCh()
		if err := leader.Barrier(0).Error(); err != nil {
			t.Fatal(err)
		}
		a.Disconnect("b") // so the quorum needs the new voter

		done := make(chan error, 1)
		go func() { done <- Change{Kind: Promotion, Id: "c", address: "c"}.Apply(leader, 0) }()
		select {
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
		case <-time.After(10 * stalledChangeDelay):
			t.Fatal("the promotion is not committed")
		}
	})
}
