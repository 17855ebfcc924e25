package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/repair"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// This file connects the engine, which schedules repairs, with the storage, which performs them.

var _ repair.InPlace = engineStorage{}

var healthOf = map[storage.Condition]repair.Health{
	storage.Intact:     repair.Intact,
	storage.LostValues: repair.LostValues,
	storage.Corrupt:    repair.Corrupt,
	storage.Discarded:  repair.Discarded,
}

// Health implements [repair.InPlace].
func (s engineStorage) Health(partition uint32) repair.Health {
	return healthOf[s.Condition(partition)]
}

// Repair implements [repair.InPlace].
func (s engineStorage) Repair(ctx context.Context, partition uint32, nodes []*repair.Source) error {
	return s.repair(ctx, partition, nodes, false)
}

// AcceptLoss implements [repair.InPlace].
func (s engineStorage) AcceptLoss(ctx context.Context, partition uint32, nodes []*repair.Source) error {
	return s.repair(ctx, partition, nodes, true)
}

func (s engineStorage) repair(ctx context.Context, partition uint32, nodes []*repair.Source, acceptLoss bool) error {
	select {
	case <-s.node.opened:
	case <-ctx.Done():
		return ctx.Err()
	}
	r := s.node.Replica(int(partition))
	if r == nil {
		return errors.New("the partition has left this node")
	}
	awaitEntry := func(ctx context.Context, lsn uint64) error { return r.awaitStored(ctx, lsn, func() {}) }
	// A recent write may have replaced a corrupt value.
	if err := awaitEntry(ctx, 0); err != nil {
		return err
	}

	var sources []storage.Source
	for _, node := range nodes {
		sources = append(sources, remoteSource{Source: node, partition: partition})
	}
	return s.Store.Repair(ctx, partition, storage.RepairOptions{
		Sources:        append(sources, logSource{r}),
		BytesPerSecond: func() int64 { return s.node.engine.CopyLimits().BytesPerSecond },
		AwaitEntry:     awaitEntry,
		ReplayLog:      logSource{r}.replay,
		OnKeysRestored: r.keysRestored,
		AcceptLoss:     acceptLoss,
	})
}

// [Replica.awaitStored] gives up after these times without progress. A replica without a primary
// commits nothing, and a node with a full disk stores nothing.
const (
	commitStallTimeout = 3 * time.Second
	storeStallTimeout  = 30 * time.Second
)

var errStalled = errors.New("the replica makes no progress with its log")

// awaitStored waits until the entry at lsn is committed, and all committed entries are in the storage.
// It calls progress whenever that comes closer.
func (r *Replica) awaitStored(ctx context.Context, lsn uint64, progress func()) error {
	if err := r.awaitCommitted(ctx, lsn, progress); err != nil {
		return err
	}
	newest := r.overlay.newest()
	r.node.applier.freeze(r)
	r.node.applier.promote(r)
	for {
		stored := r.node.stored.Next()
		if !r.overlay.has(newest) {
			return nil
		}
		select {
		case <-stored:
			progress()
		case <-time.After(storeStallTimeout):
			return errStalled
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (r *Replica) awaitCommitted(ctx context.Context, lsn uint64, progress func()) error {
	stalled := time.NewTimer(commitStallTimeout)
	defer stalled.Stop()
	var reached uint64
	for {
		committed := r.node.committed.Next()
		head := r.Head().LSN
		if head >= lsn {
			return nil
		}
		if head > reached {
			reached = head
			stalled.Reset(commitStallTimeout)
			progress()
		}
		select {
		case <-committed:
		case <-stalled.C:
			return errStalled
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitsRepair reports whether another in-sync replica may yet restore what this one lacks.
func (r *Replica) awaitsRepair() bool {
	store := r.node.storage
	if store.Condition(r.ID()) == storage.Discarded || store.Unrepairable(r.ID()) {
		return false
	}
	return len(r.node.cluster.Map().Partitions[r.ID()].InSync) > 1
}

// keysRestored drops what the replica has derived from the storage while that lacked keys.
func (r *Replica) keysRestored(keys [][]byte) {
	r.overlay.dropCache()
	r.digests.forgetMarks()
	r.expiries.Rescan()
	if slices.ContainsFunc(keys, isTransactionRecord) {
		r.stepDown() // a primary reads these records only at the start of its epoch
	}
}

func isTransactionRecord(key []byte) bool {
	return len(key) > 0 && slices.Contains(txn.Spaces, key[0])
}

// stepDown starts a handover to another in-sync replica, if this one is the primary.
func (r *Replica) stepDown() {
	m := r.node.cluster.Map()
	p := &m.Partitions[r.ID()]
	for _, member := range p.InSync {
		if member.Node != p.Primary && m.Present(member) {
			r.node.engine.HandOverTo(r.ID(), member)
			return
		}
	}
}

// Unrepairable reports whether the replica is corrupt, and no other one could help so far.
func (v View) Unrepairable() bool { return v.replica.node.storage.Unrepairable(v.replica.ID()) }
