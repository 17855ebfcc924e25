package status

import (
	"context"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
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

	led := map[int]MeteredPartition{}
	for i := range m.Partitions {
		r := c.Replicas.Replica(i)
		// Until a primary serves, it may not have applied its log, and would count too few keys.
		if r != nil && m.Partitions[i].Primary == c.ID && r.Serving() != 0 {
			led[i] = metered{replica: r, storage: c.Replicas.Storage()}
		}
	}
	usage := s.meter.Usage(ctx, led)

	for i := range m.Partitions {
		p := &m.Partitions[i]
		if p.Primary != c.ID {
			continue
		}
		state := api.PartitionState{Partition: p.ID, Primary: c.ID, Blocked: c.Engine.Blocked(uint32(i))}
		if u, known := usage[i]; known {
			state.Usage = &u
		}
		report.Partitions = append(report.Partitions, state)
	}
	return report
}

// metered implements [MeteredPartition].
type metered struct {
	replica *replica.Replica
	storage *storage.Store
}

func (m metered) Stored() (Figure, bool) {
	usage, lsn, known := m.storage.Usage(m.replica.ID())
	return figureOf(usage, lsn), known
}

func (m metered) Recent() (lsn uint64, keys int) { return m.replica.Unstored() }

// Measure may be overtaken by the storage. The stored figure then has the higher LSN, and the meter
// prefers it.
func (m metered) Measure(ctx context.Context) (Figure, error) {
	usage, lsn, err := m.replica.Usage(ctx)
	return figureOf(usage, lsn), err
}

func figureOf(spaces storage.Usages, lsn uint64) Figure {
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
	return Figure{Usage: total, LSN: lsn}
}
