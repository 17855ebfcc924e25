package status

import (
	"context"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// PartitionUsages is like [Service.PartitionStates] for a caller that needs only the name and the usage of
// each partition. It asks no other node if the replicas of this one can count all keys. The caller must not
// change the result.
func (s *Service) PartitionUsages(ctx context.Context, noForward bool) ([]api.PartitionState, error) {
	shared := &s.usages
	if noForward {
		shared = &s.ownUsages
	}
	return shared.Get(ctx, func() ([]api.PartitionState, error) {
		if partitions, ok := s.cleanUsages(ctx, noForward); ok {
			return partitions, nil
		}
		states, err := s.PartitionStates(ctx, noForward)
		return states.Partitions, err
	})
}

// cleanUsages measures all partitions on this node's replicas, or only those that it leads.
func (s *Service) cleanUsages(ctx context.Context, onlyLed bool) (partitions []api.PartitionState, ok bool) {
	m, err := s.core.Map()
	if err != nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	for i := range m.Partitions {
		p := &m.Partitions[i]
		if onlyLed && p.Primary != s.core.ID {
			continue
		}
		view, err := s.core.Replicas.Replica(i).CleanView(nil)
		if err != nil {
			return nil, false
		}
		spaces, err := view.Usage(ctx)
		if err != nil {
			return nil, false
		}
		partitions = append(partitions, api.PartitionState{Partition: p.ID, Usage: usageOf(spaces)})
	}
	return partitions, true
}
