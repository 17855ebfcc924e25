package db

import (
	"context"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// A key log has only the writes of the DB. This file follows the map, and invalidates the log of a
// partition that may have changed in another way.

// replicateKey is the metadata entry that records the first call of Replicate in a program with a DB.
const replicateKey = "clusterkit/db-replicate"

// PrepareReplicate must precede a write of Replicate, which eligible replicas, key logs and local reads miss.
func (db *DB) PrepareReplicate(ctx context.Context, p *topology.Partition) error {
	if db.host.Map().Metadata[replicateKey] == "" {
		if err := db.recordOnce(ctx, replicateKey, func() error { return db.stopLocalReads(ctx) }); err != nil {
			return err
		}
	}
	if len(db.host.Partition(p.Index).Eligible) == 0 {
		return nil
	}
	return db.RevokeEligible(ctx, p)
}

// allowsUnloggedWrites reports whether the primary can write without the DB.
// No node with data in memory has TracksWrites, so its replicas look for skipped epochs instead.
func (db *DB) allowsUnloggedWrites(m *topology.Map, p *topology.Partition) bool {
	primary := m.Node(p.Primary)
	isUntracked := primary != nil && primary.Alive && !primary.TracksWrites
	return m.Metadata[replicateKey] != "" || isUntracked && !db.host.Ledger.IsVolatile()
}

// mapFollower is what a DB remembers of earlier maps. The zero value is ready for use.
type mapFollower struct {
	mu   sync.Mutex
	last *topology.Map
	// inSyncDuring has the session of this node in which each partition was last in sync here.
	inSyncDuring map[int]uint64
}

// keepFollowingMap runs until the node stops.
func (db *DB) keepFollowingMap() {
	for {
		changed := db.cluster.Changed()
		db.followMap()
		select {
		case <-changed:
		case <-db.host.Context.Done():
			return
		}
	}
}

// followMap applies the newest map. It ignores those that Raft replays before the node's session.
func (db *DB) followMap() {
	f := &db.follower
	f.mu.Lock()
	defer f.mu.Unlock()
	m := db.host.Map()
	if m == nil || m == f.last || !db.host.Joined(m) {
		return
	}
	if f.last == nil {
		f.last = m
		f.inSyncDuring = map[int]uint64{}
	}
	// An operator can delete the entry.
	hadReplicate := f.last.Metadata[replicateKey] != ""
	session := m.Node(db.host.ID).Incarnation
	for i := range m.Partitions {
		p := &m.Partitions[i]
		// A replica that was forced into service has missed writes that its log does not name.
		wasForced := p.Forced != f.last.Partitions[i].Forced
		if hadReplicate || wasForced || db.allowsUnloggedWrites(m, p) {
			db.host.Ledger.InvalidateKeyLog(p.ID)
		}
		if state.HasInSync(p, db.host.ID, db.host.Store) {
			f.inSyncDuring[i] = session
		}
		if p.Version != f.last.Partitions[i].Version || m.Protocol != f.last.Protocol {
			db.settleAgain(i)
		}
	}
	f.last = m
}

// isEvicted reports whether a learner has left the in-sync set although its node has kept its session.
func (db *DB) isEvicted(partition int) bool {
	db.followMap()
	f := &db.follower
	f.mu.Lock()
	defer f.mu.Unlock()
	session, wasInSync := f.inSyncDuring[partition]
	return wasInSync && session == f.last.Node(db.host.ID).Incarnation
}
