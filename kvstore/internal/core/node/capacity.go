package node

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/capacity"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// report returns the figures of this node, and the states of the partitions that it leads
// according to the map, which may be nil.
func (n *Node) report(ctx context.Context, m *clusterkit.Map) capacity.Report {
	report := capacity.Report{Node: n.id, Zone: n.cluster.Self().Zone, Resources: n.machine.Resources(), Partitions: []api.PartitionState{}}
	if m == nil {
		return report
	}
	copies := map[int]capacity.Partition{}
	for i := range m.Partitions {
		if r := n.replica(uint32(i)); r != nil && m.Partitions[i].Primary == n.id {
			copies[i] = metered{r}
		}
	}
	usage := n.meter.Usage(ctx, copies)
	for i := range m.Partitions {
		if p := &m.Partitions[i]; p.Primary == n.id {
			state := api.PartitionState{Partition: p.ID, Primary: n.id, Blocked: n.Blocked(uint32(i))}
			if u, known := usage[i]; known {
				state.Usage = &u
			}
			report.Partitions = append(report.Partitions, state)
		}
	}
	return report
}

// metered implements [capacity.Partition]. The recent writes are those in the overlay.
type metered struct{ *replica }

func figureOf(spaces storage.Usages, lsn uint64) capacity.Figure {
	var total api.Usage
	var shares [api.Databases]api.Usage
	for database := range shares {
		u := spaces.Of(command.SpaceOf(database))
		// Each stored key begins with the byte of its space.
		shares[database] = api.Usage{Keys: u.Keys, Expiring: u.Expiring, Bytes: u.Bytes - u.Keys}
		total = total.Plus(shares[database])
	}
	if total.Keys > shares[0].Keys {
		total.Databases = new(shares)
	}
	return capacity.Figure{Usage: total, LSN: lsn}
}

func (r metered) Stored() (capacity.Figure, bool) {
	u, lsn, known := r.node.storage.Usage(r.ID())
	return figureOf(u, lsn), known
}

func (r metered) Recent() (lsn uint64, keys int) {
	r.overlay.mu.RLock()
	defer r.overlay.mu.RUnlock()
	for _, t := range r.overlay.tables {
		lsn, keys = t.through.LSN, keys+len(t.keys)
	}
	return lsn, keys
}

// Measure may run while the applier stores tables. That changes nothing for the tables that it
// has read. After a newer one, the stored figure has the higher LSN, and the meter prefers it.
func (r metered) Measure(ctx context.Context) (capacity.Figure, error) {
	shapes, lsn := r.overlay.shapes()
	u, err := r.node.storage.UsageWith(ctx, r.ID(), shapes)
	return figureOf(u, lsn), err
}

// shapes returns the newest state of each key, and the last entry.
func (o *overlay) shapes() (shapes []storage.Shape, lsn uint64) {
	o.mu.RLock()
	defer o.mu.RUnlock()
	for i, t := range o.tables {
		shapes, lsn = slices.Grow(shapes, len(t.keys)), t.through.LSN
		for key, c := range t.keys {
			if !slices.ContainsFunc(o.tables[i+1:], func(newer *table) bool { _, has := newer.keys[key]; return has }) {
				shapes = append(shapes, storage.Shape{Key: []byte(key), ValueBytes: len(c.value), Exists: c.kind == effect.Set, Expires: c.expires != 0})
			}
		}
	}
	return shapes, lsn
}

// Resources describes the process and the disk of this node.
func (rt *Router) Resources() api.Resources { return rt.node.machine.Resources() }
