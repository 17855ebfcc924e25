// Package status tells operators how the cluster is doing: which partitions accept writes, how full
// the nodes are, what happened in the last hour, and whether the copies of a partition agree.
package status

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/capacity"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/history"
)

// Service answers for one node, and asks the others. Its errors are of package api.
type Service struct {
	feature.Base

	core    *core.Core
	machine *capacity.Machine
	meter   *capacity.Meter
	history history.Recorder
	// verifying has one slot, because a verification reads all data of a partition.
	verifying chan struct{}

	stop      context.CancelFunc
	recording sync.WaitGroup
}

// New starts recording the history of a node. The caller must close the service.
func New(c *core.Core) (*Service, error) {
	s := &Service{
		core:      c,
		machine:   capacity.NewMachine(replica.DataDir(c.Dir), filepath.Join(c.Dir, "log")),
		meter:     capacity.NewMeter(),
		verifying: make(chan struct{}, 1),
	}
	s.history.Node = c.ID
	if err := s.registerMetrics(); err != nil {
		return nil, err
	}
	c.Router.OnAnswer(s.history.Observe)

	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.recording.Go(func() { s.history.Run(ctx, c.Cluster.Watch(ctx)) })
	return s, nil
}

func (s *Service) registerMetrics() error {
	figures := capacity.Collector(func() capacity.Report {
		return s.report(context.Background(), s.core.Cluster.Map())
	})
	requests := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "client_requests_total",
		Help: "Requests that clients sent to this node, without forwarded ones and redirections.",
	}, func() float64 {
		return float64(s.ClientRequests())
	})
	return errors.Join(s.core.Metrics.Register(figures), s.core.Metrics.Register(requests))
}

// Close ends the recording.
func (s *Service) Close() {
	s.stop()
	s.recording.Wait()
}

// askTimeout is how long to wait for the report of another node.
const askTimeout = time.Second

var errDown = errors.New("the node is down")

// askNodes calls ask for all nodes at once, and returns the results in the order of the map.
// It skips dead nodes, unless this node has no lease: the map may then be outdated.
func askNodes[T any](
	ctx context.Context,
	c *core.Core,
	m *clusterkit.Map,
	ask func(context.Context, *clusterkit.Node) (T, error),
) []peer.Result[T] {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	outdated := !c.Cluster.HoldsLease()
	return peer.AskAll(ctx, m.Nodes, func(ctx context.Context, n *clusterkit.Node) (answer T, err error) {
		defer c.Router.Recover(func(panicked error) { err = panicked })
		if !n.Alive && !outdated && n.ID != c.ID {
			return answer, errDown
		}
		return ask(ctx, n)
	})
}
