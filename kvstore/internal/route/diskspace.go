package route

import (
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// checkDiskSpace returns an error if the disks of a key are too full for a transaction. Each primary checks
// its own partition again. This check has two further jobs:
//
//   - It keeps a rejected push out of the waitlist. In a group, it would fail the pops of the workers too.
//   - It sees all keys, and so whether a move takes data to other disks. Such a move could use up the
//     reserve for deletions there, so it needs as much free space as a rewrite.
func (rt *Router) checkDiskSpace(needs *command.Needs) error {
	var need engine.Room
	switch {
	case needs.Adds:
		need = engine.ForData
	case needs.Rewrites, needs.Moves && !rt.sameDisks(needs.Keys):
		need = engine.ForRewrites
	default:
		return nil
	}
	for _, key := range needs.Keys {
		if err := rt.engine.CheckRoom(rt.partitionOf(key), need); err != nil {
			return unavailable(err)
		}
	}
	return nil
}

// sameDisks reports whether all keys have their in-sync replicas on the same nodes. There is at least one key.
func (rt *Router) sameDisks(keys [][]byte) bool {
	m := rt.cluster.Map()
	first := m.Partitions[rt.partitionOf(keys[0])].InSync
	isOther := func(c clusterkit.Member) bool {
		return !slices.ContainsFunc(first, func(f clusterkit.Member) bool { return f.Node == c.Node })
	}
	for _, key := range keys[1:] {
		replicas := m.Partitions[rt.partitionOf(key)].InSync
		if len(replicas) != len(first) || slices.ContainsFunc(replicas, isOther) {
			return false
		}
	}
	return true
}
