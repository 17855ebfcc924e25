package route

import (
	"cmp"
	"math/bits"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// parse validates the commands and the caller's permissions. It sets the request's plan and partition.
func (r *request) parse(m message.Request) error {
	m.Database = cmp.Or(m.Database, r.caller.Database)
	r.parsed.Keys = r.oneKey[:0]
	if err := r.parsed.Parse(m, r.caller.permissionsFor(&m)); err != nil {
		return err
	}
	r.parsed.LimitResponseSize()
	r.plan = r.parsed.Plan()

	clusterMap := r.router.cluster.Map()
	if clusterMap == nil {
		return ErrNoMap(r.router.cluster)
	}
	if err := r.findPartition(clusterMap); err != nil {
		return err
	}
	if r.caller.Context.Err() != nil {
		return execute.ErrLate(r.partition)
	}
	return nil
}

// findPartition sets the partition whose primary executes the request. If the keys are in several, it
// chooses one of them as the coordinator.
func (r *request) findPartition(m *clusterkit.Map) error {
	highest := 0
	var used uint64 // one bit for each partition; beyond 64 partitions, they share bits
	for i, key := range r.plan.Keys {
		partition, err := r.router.Partition(key)
		if err != nil {
			return err
		}
		if i > 0 && partition != highest {
			r.spansPartitions = true
		}
		highest = max(highest, partition)
		used |= 1 << (partition % 64)
	}
	r.isWide = bits.OnesCount64(used) > fewPartitions
	if r.elsewhere == Redirect && !inOneSlot(r.plan.Keys) { // MOVED can name only one slot
		r.elsewhere = Forward
	}
	if r.spansPartitions {
		return r.setCoordinator(m, highest)
	}
	r.partition = highest
	return nil
}
