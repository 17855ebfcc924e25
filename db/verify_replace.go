package db

import (
	"context"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// checkVersion returns an error for a version that the primary has not assigned yet. No repair
// can overwrite such an item, and copying it would make all replicas ignore the writes of its key.
func (v *verification) checkVersion(s appdata.Summary) error {
	latest := v.host.Sequencer.Next(v.partition.Epoch)
	if s.Version.After(latest) {
		return &appdata.Error{Cause: fmt.Errorf("the key %.100q has the impossible version %v", s.Key, s.Version)}
	}
	return nil
}

// hasIntactMajority reports whether most replicas have passed the whole comparison, and now have the
// best item of every key. That includes the readable items of a damaged replica.
func (v *verification) hasIntactMajority() bool {
	intact := 0
	for _, r := range v.replicas {
		if r.failure() == nil && r.repaired == r.differing {
			intact++
		}
	}
	return 2*intact > len(v.replicas)
}

// replaceDamaged lets one replica whose storage has failed delete the partition, and copy it again.
func (v *verification) replaceDamaged(ctx context.Context) {
	i := slices.IndexFunc(v.replicas, func(r *VerifiedReplica) bool { return appdata.IsError(r.failure()) })
	if i < 0 || !v.hasIntactMajority() || !follower.CanSpareOne(v.host.Map(), v.partition) {
		return
	}
	end, err := v.host.Sequencer.BeginRepair(ctx, v.partition.Index)
	if err != nil {
		return
	}
	defer end()
	damaged := v.replicas[i]
	if _, err := v.send(ctx, damaged.member, follower.Request{Op: follower.OpCondemn}); err != nil {
		return
	}
	if damaged.Primary {
		v.host.StepDown(v.partition)
	} else if err := v.host.Evict(ctx, v.partition, damaged.member); err != nil {
		return
	}
	damaged.Replaced = !v.host.Partition(v.partition.Index).IsMember(damaged.member)
}
