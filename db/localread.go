package db

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// An in-sync follower serves the reads of its own node. Package follower decides whether its item is
// current. This file has the caller's side, and what the primary does to keep such reads linearizable.

const (
	// localReadTimeout is how long a read waits for a follower's storage before it asks the primary.
	localReadTimeout = 250 * time.Millisecond
	// localReadBackoff is how long a node leaves all reads to the primaries after that.
	localReadBackoff = 5 * time.Second
)

// readLocal reads a key from a follower on this node. If ok is false, the primary must serve the key.
func (db *DB) readLocal(ctx context.Context, partition int, key string) (item appdata.Item, ok bool) {
	if db.avoidsLocalReads() {
		return appdata.Item{}, false
	}
	read := db.host.BeginLocalRead(partition, key)
	if read == nil {
		return appdata.Item{}, false
	}
	doubt, _ := db.host.Guard.Lookup(db.host.Partition(partition).ID, key)
	item, err := db.getOrBackOff(ctx, partition, key)
	isCurrent := read.End(item)
	return item, err == nil && isCurrent && !doubt.MayHaveCaused(item)
}

// avoidsLocalReads reports whether the primary probably responds sooner than the storage of this node.
func (db *DB) avoidsLocalReads() bool {
	failedAt := db.localReadFailedAt.Load()
	hasJustFailed := failedAt != nil && time.Since(*failedAt) < localReadBackoff
	return hasJustFailed || db.ownReason() == degraded.SlowReads
}

// getOrBackOff reads a key from the storage of this node, and records if that has held the caller up in vain.
// The storage is not at fault if it has served other reads meanwhile: on a saturated node, the read may have
// waited for a processor, and forwarding would only add to the load.
func (db *DB) getOrBackOff(ctx context.Context, partition int, key string) (appdata.Item, error) {
	began := time.Now()
	servedBefore := db.localReads.Load()
	limited, cancel := context.WithTimeout(ctx, localReadTimeout)
	defer cancel()
	item, err := follower.Detached(limited, db.host, func() (appdata.Item, error) {
		return db.timedGet(limited, partition, key)
	})
	if err == nil {
		db.localReads.Add(1)
		return item, nil
	}
	isQuick := time.Since(began) < noticeableRead // a quick error costs later reads little
	if !isQuick && db.localReads.Load() == servedBefore {
		db.localReadFailedAt.Store(new(time.Now()))
	}
	return item, err
}

// readVersion returns [follower.Request.ReadVersion] for a partition of the newest map.
func (t *term) readVersion(m *topology.Map, p *topology.Partition) uint64 {
	if m.Protocol < protocol.LocalReads || m.Metadata[replicateKey] != "" || p.Epoch != t.partition.Epoch {
		return 0
	}
	return p.Version
}

// departingReader returns a node that may still serve reads without the request of this round, or "".
// Its replica has left the in-sync set, but its map may not show that yet.
func (r *round) departingReader(p *topology.Partition) string {
	for _, departure := range p.Departures {
		if departure.Member.Node != r.host.ID && !r.succeeded(departure.Member) {
			return departure.Member.Node
		}
	}
	return ""
}

// stopLocalReads ends the local reads of all running nodes, because a write of Replicate makes no key pending.
func (db *DB) stopLocalReads(ctx context.Context) error {
	m := db.host.Map()
	if m.Protocol < protocol.LocalReads {
		return nil
	}
	var calls errgroup.Group
	for _, node := range m.Nodes {
		if !node.Alive {
			continue
		}
		calls.Go(func() error {
			_, err := db.host.Call(ctx, follower.Request{Op: follower.OpStopReads, Member: topology.Member{Node: node.ID}})
			if err != nil && !errors.Is(err, follower.ErrUnsupported) {
				return fmt.Errorf("stop the local reads of %s: %w", node.ID, err)
			}
			return nil
		})
	}
	return calls.Wait()
}
