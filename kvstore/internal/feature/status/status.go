// Package status tells operators how the cluster is doing: which partitions accept writes, how full
// the nodes are, what happened in the last hour, which refusals repeat, and whether the copies of a
// partition agree.
package status

import (
	"context"
	"errors"
	"path/filepath"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
)

// Service answers for one node, and asks the others. Its errors are of package api.
type Service struct {
	feature.Base

	core     *core.Core
	machine  *Machine
	history  Recorder
	refusals RefusalTally
	// verifying has one slot, because a verification reads all data of a partition.
	verifying chan struct{}
	// usages and ownUsages serve [Service.PartitionUsages], with and without other nodes.
	usages, ownUsages feature.SharedRead[[]api.PartitionState]

	stop      context.CancelFunc
	recording sync.WaitGroup
}

// New starts recording the history of a node. The caller must close the service.
func New(c *core.Core) (*Service, error) {
	s := &Service{
		core:      c,
		machine:   NewMachine(replica.DataDir(c.Dir), filepath.Join(c.Dir, "log")),
		verifying: make(chan struct{}, 1),
	}
	s.history.Node = c.ID
	s.history.HoldsLease = c.Cluster.HoldsLease
	s.history.Degraded = c.Engine.Degraded
	if err := s.registerMetrics(); err != nil {
		return nil, err
	}
	c.Clients.OnResponse(s.history.Observe)
	c.Router.OnRejection(s.refusals.Add)

	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.recording.Go(func() { s.history.Run(ctx, c.Cluster.Watch(ctx)) })
	return s, nil
}

func (s *Service) registerMetrics() error {
	figures := CapacityCollector(func() Capacity {
		return s.report(context.Background(), s.core.Cluster.Map())
	})
	requests := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "client_requests_total",
		Help: "Requests that clients sent to this node, without forwarded ones and redirections.",
	}, func() float64 {
		return float64(s.ClientRequests())
	})
	return errors.Join(s.core.Metrics.Register(figures), s.core.Metrics.Register(requests), s.core.Metrics.Register(&s.refusals))
}

// Close ends the recording.
func (s *Service) Close() {
	s.stop()
	s.recording.Wait()
}
