// Package busy tells operators which partitions and keys get the most requests, which clients cost the most,
// and which requests were slow. It also lets them disconnect a client.
//
// Each node samples the commands that it executes, and keeps the last seconds. A
// transaction counts on its home, for the partitions of all its keys. The node that a user asks adds
// up the reports of all nodes, and leaves out the keys and clients that the user may not see.
package busy

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
)

// Service samples the requests of one node, and asks the others for theirs.
type Service struct {
	feature.Base

	core    *core.Core
	sampler *sampler
	window  window
	reports peer.Survey[peer.None, report]
	kills   peer.Survey[api.ClientFilter, int]

	stop    context.CancelFunc
	running sync.WaitGroup
}

// New starts sampling the requests of a node. The caller must close the service.
func New(c *core.Core) *Service {
	ctx, stop := context.WithCancel(context.Background())
	s := &Service{core: c, sampler: newSampler(c.Router.Partition), stop: stop}
	s.reports = peer.Survey[peer.None, report]{Endpoint: &reportEndpoint, Local: s.report}
	s.kills = peer.Survey[api.ClientFilter, int]{Endpoint: &killEndpoint, Local: s.killHere}
	c.Replicas.OnRequest(s.sampler.observe)
	s.running.Go(func() { s.run(ctx) })
	return s
}

// run moves the samples into the window every second.
func (s *Service) run(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	began := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			now := time.Now()
			s.window.add(s.sampler.take(), s.core.Clients.TakeUsage(), now.Sub(began))
			began = now
		}
	}
}

// Close ends the background work.
func (s *Service) Close() {
	s.stop()
	s.running.Wait()
}
