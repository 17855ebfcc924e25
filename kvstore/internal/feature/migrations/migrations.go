// Package migrations shows operators the copies of partitions that are under way, and lets them
// limit the rate for the whole cluster. Package engine makes the copies.
package migrations

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
)

// Service answers for one node. Its errors are of package api.
type Service struct {
	feature.Base

	core   *core.Core
	usages Usages
}

// New returns the service of a node whose engine has the limits of [Limits].
func New(c *core.Core, usages Usages) (*Service, error) {
	garbage := c.Replicas.Storage().Garbage
	copies := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "migration_garbage_copies",
		Help: "Removed replicas whose data is not deleted yet.",
	}, func() float64 { return float64(garbage().Generations) })
	deleted := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "migration_garbage_deleted_keys_total",
		Help: "Keys deleted from removed replicas.",
	}, func() float64 { return float64(garbage().Deleted) })
	reclaims := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "migration_garbage_reclaims_total",
		Help: "Times that this node reclaimed the disk space of deleted data.",
	}, func() float64 { return float64(garbage().Reclaims) })
	err := errors.Join(c.Metrics.Register(copies), c.Metrics.Register(deleted), c.Metrics.Register(reclaims))
	if err != nil {
		return nil, err
	}
	return &Service{core: c, usages: usages}, nil
}

var migrationsEndpoint = route.Forwarding(peer.Endpoint[peer.None, api.Migrations]{
	Method:  http.MethodGet,
	Path:    kvwire.PathMigrations,
	Answer:  peer.JSON[api.Migrations](),
	Timeout: 3 * time.Second,
})

// MigrationsOf returns [Service.Migrations] of the node with this ID, or of this node for "". It
// lets a client see nodes that it cannot reach.
func (s *Service) MigrationsOf(ctx context.Context, id string) (api.Migrations, error) {
	c := s.core
	if id == "" || id == c.ID {
		return s.Migrations(), nil
	}
	m, err := c.Map()
	if err != nil {
		return api.Migrations{}, err
	}
	n := m.Node(id)
	if n == nil {
		return api.Migrations{}, api.Errorf(api.CodeNotFound, "query %s: there is no node %q: GET /nodes lists them", kvwire.QueryNode, id)
	}
	answer, err := migrationsEndpoint.Call(ctx, c.Engine.Peers(), n.IP, peer.None{})
	if err != nil || answer.Node != id {
		return api.Migrations{}, api.Errorf(api.CodeUnavailable, "%s gets no answer from %s at %s", c.ID, id, n.IP)
	}
	return answer, nil
}

// Migrations returns the status of the copies that this node receives and
// sends.
func (s *Service) Migrations() api.Migrations {
	m := s.core.Cluster.Map()
	override := throttleOf(m)
	limits := s.core.Engine.CopyLimits()
	garbage := s.core.Replicas.Storage().Garbage()
	out := api.Migrations{
		Node:       s.core.ID,
		Paused:     m != nil && m.Paused,
		Migrations: []api.Migration{},
		Giving:     []api.Giving{},
		Garbage: api.Garbage{
			Copies:      garbage.Generations,
			DeletedKeys: garbage.Deleted,
			Reclaims:    garbage.Reclaims,
			Bytes:       garbage.Bytes,
		},
		Throttle: api.ThrottleState{
			BytesPerSecond: limits.BytesPerSecond,
			Copies:         limits.Copies,
			Override:       override,
		},
	}
	received, sent := s.core.Engine.Copies()
	for _, c := range received {
		out.Migrations = append(out.Migrations, api.Migration(c.Report(partitionName(c.Partition))))
	}
	for _, g := range sent {
		out.Giving = append(out.Giving, api.Giving{
			Partition: partitionName(g.Partition),
			To:        g.To,
			Bytes:     g.Bytes,
			Seconds:   g.Age.Seconds(),
		})
	}
	return out
}

func partitionName(id uint32) string { return fmt.Sprintf("partition-%d", id) }
