package db

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// A storage may drop the tombstones of a DB, and a copy then does not tell a learner which keys were
// deleted. Only the comparison does, which needs a DB on all nodes of the partition. So the cluster
// records its first deletion, and from then on no learner joins without that comparison.

// deletionsKey is the metadata entry for that record.
const deletionsKey = follower.DeletionsKey

var errNeedsDB = errors.New("a DB has deleted keys in this cluster, and CopyPartitions could bring them back: call NewDB on this node")

// HasDeletions reports whether a DB has deleted a key in this cluster.
func HasDeletions(m *topology.Map) bool { return m.Metadata[deletionsKey] != "" }

// needsComparison reports whether a copy alone could bring a deleted key back. That risk is accepted
// if the whole partition would otherwise be lost.
func needsComparison(m *topology.Map, partition int) bool {
	p := &m.Partitions[partition]
	isAboutToBeLost := state.Endangered(m, p) && slices.ContainsFunc(p.InSync, state.IsVolatile)
	return HasDeletions(m) && !isAboutToBeLost
}

// AwaitCopyWithoutDB blocks the learner of a node without a DB while it needs a comparison.
// Meanwhile, it calls report with the reason.
func AwaitCopyWithoutDB(ctx context.Context, host *follower.Host, partition int, report func(error)) error {
	for ctx.Err() == nil && needsComparison(host.Map(), partition) {
		report(errNeedsDB)
		_ = sleep.For(ctx, wait.MaxRetry)
	}
	return ctx.Err()
}

// recordDeletions sets the metadata entry, if the items include the first deletion of the cluster.
func (db *DB) recordDeletions(ctx context.Context, req request) error {
	isDeletion := func(item appdata.Item) bool { return item.Deleted }
	if !slices.ContainsFunc(req.Items, isDeletion) || HasDeletions(db.host.Map()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, req.Wait)
	defer cancel()
	// In the middle of an upgrade, the entry would keep the remaining nodes from catching up.
	return db.recordOnce(ctx, deletionsKey, func() error { return db.checkAllHaveDB(ctx) })
}

// recordOnce sets a metadata entry if it is missing, and if check passes.
func (db *DB) recordOnce(ctx context.Context, key string, check func() error) error {
	if err := db.recording.Acquire(ctx, 1); err != nil {
		return err
	}
	defer db.recording.Release(1)
	if db.host.Map().Metadata[key] != "" {
		return nil
	}
	if err := check(); err != nil {
		return err
	}
	// The entries of the application must not leave the DB without room.
	if err := db.host.Propose(ctx, state.SetMetadata{Key: key, Value: "true", MaxEntries: math.MaxInt32}); err != nil {
		// The error is not wrapped, because an unknown outcome of the proposal is not one of the write.
		return fmt.Errorf("set the metadata entry %s: %s", key, err.Error())
	}
	return nil
}

// checkAllHaveDB returns an error if a running node responds that it has no DB.
func (db *DB) checkAllHaveDB(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var probes errgroup.Group
	for _, node := range db.host.Map().Nodes {
		probes.Go(func() error {
			if db.host.LacksDB(ctx, node.ID) {
				return fmt.Errorf("%s: %w", node.ID, follower.ErrUnsupported)
			}
			return nil
		})
	}
	return probes.Wait()
}

// CheckDeleteMetadata refuses to delete the record while a node may still have deleted keys. m may be nil.
func CheckDeleteMetadata(m *topology.Map, key string) error {
	if key != deletionsKey || m == nil || !HasDeletions(m) {
		return nil
	}
	for _, node := range m.Nodes {
		copyable, blocked := state.MissingReplicas(m, node.ID, node.Store)
		if !node.Alive || copyable+blocked > 0 {
			return fmt.Errorf("%w: %s may have missed deletions: run all nodes with NewDB until all partitions are healthy", fault.ErrRefused, node.ID)
		}
	}
	return nil
}
