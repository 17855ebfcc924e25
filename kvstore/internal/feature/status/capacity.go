package status

import (
	"context"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
)

const (
	// measureTimeout limits the lookups of one request. Other nodes wait a second for the answer.
	measureTimeout = 400 * time.Millisecond
	// settleTimeout is the part of it in which the request waits for writes in flight, which may be stuck.
	settleTimeout = 100 * time.Millisecond
)

// Resources describes the process and the disk of this node.
func (s *Service) Resources() api.Resources {
	r := s.machine.Resources()
	if r.Disk != nil {
		r.Disk.ReclaimableBytes = s.core.Replicas.Storage().Garbage().Bytes
	}
	return r
}

// report returns the figures of this node, and the states of the partitions that it leads
// according to the map, which may be nil.
func (s *Service) report(ctx context.Context, m *clusterkit.Map) Capacity {
	c := s.core
	report := Capacity{
		Node:       c.ID,
		Zone:       c.Cluster.Self().Zone,
		Resources:  s.Resources(),
		Partitions: []api.PartitionState{},
	}
	if m == nil {
		return report
	}

	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	settling, stopSettling := context.WithTimeout(ctx, settleTimeout)
	defer stopSettling()
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if p.Primary != c.ID {
			continue
		}
		state := api.PartitionState{Partition: p.ID, Primary: c.ID, Blocked: c.Engine.Blocked(uint32(i))}
		// Until a primary serves, it may not have applied its log, and would count too few keys.
		if r := c.Replicas.Replica(i); r != nil && r.Serving() != 0 {
			_, err := r.Settle(settling, nil) // a transaction is acknowledged before all its writes are committed
			state.Usage = s.measure(ctx, r, err == nil)
		}
		report.Partitions = append(report.Partitions, state)
	}
	return report
}

// measure returns the usage of a replica, or nil if that is unknown. If the recent writes cannot be counted
// in time, it leaves them out.
func (s *Service) measure(ctx context.Context, r *replica.Replica, isSettled bool) *api.Usage {
	spaces, err := r.Usage(ctx)
	if err != nil {
		var known bool
		spaces, _, known = s.core.Replicas.Storage().Usage(r.ID())
		if !known {
			return nil
		}
	}
	usage := usageOf(spaces)
	usage.Behind = err != nil || !isSettled
	return usage
}

func usageOf(spaces storage.Usages) *api.Usage {
	var total api.Usage
	var shares [api.Databases]api.Usage
	for database := range shares {
		u := spaces.Of(command.SpaceOf(database))
		// Each stored key begins with the byte of its space.
		shares[database] = api.Usage{Keys: u.Keys, Expiring: u.Expiring, Bytes: u.Bytes - u.Keys}
		total = total.Plus(shares[database])
	}
	if total != shares[0] {
		total.Databases = new(shares)
	}
	return &total
}
