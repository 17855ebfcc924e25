package db

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/latecommit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// A failed Store may commit later, on only one replica. Package latecommit knows the keys of such
// calls. This file has them repaired: in the background, before a read, and before a learner joins.

const sweepInterval = 500 * time.Millisecond

// sweepLateCommits runs until the node stops.
func (db *DB) sweepLateCommits() {
	defer db.host.Guard.Close()
	db.host.Calls.Go(db.host.Guard.KeepSyncing)
	for db.host.Context.Err() == nil {
		if m := db.host.Map(); m != nil && db.host.Joined(m) {
			for i := range m.Partitions {
				db.sweepPartition(db.host.Partition(i))
			}
		}
		_ = sleep.For(db.host.Context, sweepInterval)
	}
}

func (db *DB) sweepPartition(p *topology.Partition) {
	ctx := db.host.Context
	member, isMember := state.CopyOn(p, db.host.ID, db.host.Store)
	if errors.Is(db.host.Guard.CheckDelete(ctx, p.ID), latecommit.ErrLateDelete) {
		db.rebuildEmptied(p, member)
		return
	}
	if !db.host.Guard.NeedsSweep(p.ID) {
		return
	}
	db.host.Guard.Trim(p.ID)
	repair := func(keys []string) error {
		_, err := db.requestSync(ctx, p, member, keys)
		return err
	}
	if !isMember {
		db.host.Guard.Expire(p.ID)
	} else if p.IsInSync(member) {
		_ = db.host.Guard.Sweep(ctx, p.ID, repair) // the next sweep retries
	}
}

// rebuildEmptied evicts the replica on this node after a late Delete. Until that succeeds, its reads
// fail, so that no other replica takes over the loss.
func (db *DB) rebuildEmptied(p *topology.Partition, member topology.Member) {
	switch {
	case !p.IsMember(member):
	case len(p.Members) == 1:
		db.host.Log.Error("data loss: a failed Storage.Delete has committed late on the only replica", "partition_id", p.ID)
	case p.Primary != db.host.ID:
		_ = db.host.Evict(db.host.Context, p, member) // the map shows the outcome
	case topology.LiveInSync(db.host.Map(), p) > 1:
		db.host.StepDown(p)
	}
	current := db.host.Partition(p.Index)
	isReplaced := !current.IsMember(member) && !state.HasInSync(current, member.Node, member.Store) && !state.IsEligible(current, member)
	if isReplaced || len(p.Members) == 1 {
		db.host.Guard.Rearm(p.ID)
	}
}

// readLateCommit completes a read whose item may be a late commit. Only this replica may have that
// item, so the key is repaired, and then read again.
func (t *term) readLateCommit(ctx context.Context, first appdata.Item) (appdata.Item, error) {
	if err := t.repairLateCommits(ctx, []string{first.Key}); err != nil {
		return appdata.Item{}, err
	}
	item, doubt, err := t.readClean(ctx, first.Key)
	if err != nil || !doubt.MayHaveCaused(item) {
		return item, err
	}
	return item, checkRepaired(first, item, doubt)
}

// repairLateCommits has keys repaired for a read.
func (t *term) repairLateCommits(ctx context.Context, keys []string) error {
	_, err := t.requestSync(ctx, t.partition, t.self(), keys)
	if err == nil { // the repair has not compared the eligible replicas
		err = t.RevokeEligible(ctx, t.partition)
	}
	if err != nil {
		return errors.New(err.Error()) // a read has no unknown outcome
	}
	return nil
}

// checkRepaired decides whether a read may return an item that is still in doubt after its repair.
func checkRepaired(before, after appdata.Item, doubt latecommit.Doubt) error {
	// The repair has written nothing, so it has found the same item on all replicas.
	if after.Summary() != before.Summary() || doubt.MayReplace(after) {
		return errors.New("a failed write of the key may still commit, and the storage accepts no repair")
	}
	return nil
}

// repairDoubts repairs the keys of this node's failed writes. The comparison misses those that have
// not committed yet.
func (l *learner) repairDoubts(ctx context.Context) error {
	inDoubt := l.host.Guard.Keys(l.host.Partition(l.partition).ID)
	for keys := range slices.Chunk(inDoubt, repairKeys) {
		err := l.insist(ctx, func(ctx context.Context, p *topology.Partition) error {
			_, err := l.requestSync(ctx, p, l.member, keys)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
