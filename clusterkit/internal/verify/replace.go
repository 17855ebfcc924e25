package verify

import (
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
)

// checkVersions returns an error for a version that the primary has not assigned yet. No repair
// can overwrite such an item, and copying it would make all replicas ignore the writes of its key.
func (v *verification) checkVersions(summaries []appdata.Summary) error {
	latest := v.host.Sequencer.Next(v.partition.Epoch)
	for _, s := range summaries {
		if s.Version.After(latest) {
			return &appdata.Error{Cause: fmt.Errorf("the key %.100q has the impossible version %v", s.Key, s.Version)}
		}
	}
	return nil
}

// replaceDamaged lets one replica whose storage has failed delete the partition, and copy it again.
// Most replicas must have passed the whole comparison.
func (v *verification) replaceDamaged(ctx context.Context) {
	i := slices.IndexFunc(v.replicas, func(r *Replica) bool { return appdata.IsError(r.err) })
	if i < 0 || 2*len(v.working()) <= len(v.replicas) || !replica.CanSpareOne(v.host.Map(), v.partition) {
		return
	}
	end, err := v.host.Sequencer.BeginRepair(ctx, v.partition.Index)
	if err != nil {
		return
	}
	defer end()
	damaged := v.replicas[i]
	if _, err := v.send(ctx, damaged.member, replica.Request{Op: replica.OpCondemn}); err != nil {
		return
	}
	if damaged.Primary {
		v.host.StepDown(v.partition)
	} else if err := v.host.Evict(ctx, v.partition, damaged.member); err != nil {
		return
	}
	damaged.Replaced = !v.host.Partition(v.partition.Index).IsMember(damaged.member)
}
