package db

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

const (
	// probeTimeout limits the wait for other nodes that are asked about their state.
	probeTimeout = 500 * time.Millisecond
	// probeKey is the key that [DB.ProbeReplicas] reads. It need not exist.
	probeKey = "probe"
	// concurrentProbes limits the partitions that are probed at a time.
	concurrentProbes = 256
)

// firstItem selects the smallest page of a partition.
var firstItem = appdata.Page{MaxItems: 1, MaxBytes: appdata.BatchBytes}

// ProbeReplicas finds the partitions that only this node can read, and has their primaries evict the
// other replicas. In an idle partition nothing else would notice them, so a stopping node would rely on them.
func (db *DB) ProbeReplicas(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime+2*probeTimeout)
	defer cancel()
	var probes errgroup.Group
	probes.SetLimit(concurrentProbes)
	for _, p := range db.host.Map().Partitions {
		if len(p.InSync) > 1 && state.HasInSync(&p, db.host.ID, db.host.Store) {
			probes.Go(func() error { return db.probePartition(ctx, &p) })
		}
	}
	_ = probes.Wait() // the map shows the outcome
}

func (db *DB) probePartition(ctx context.Context, p *topology.Partition) error {
	isReliable := func(member topology.Member) bool {
		return member.Node != db.host.ID && !db.isUnreadable(ctx, p.Index, member)
	}
	if slices.ContainsFunc(p.InSync, isReliable) {
		return nil
	}
	_, err := db.sendOnce(ctx, request{Op: opProbe, Partition: p.Index, Wait: retryTime})
	return err
}

// isUnreadable reports whether a read of a replica fails in its storage, or hangs.
func (db *DB) isUnreadable(ctx context.Context, partition int, member topology.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := db.host.List(ctx, partition, member, firstItem, follower.Listing{})
	return appdata.IsError(err) || ctx.Err() != nil
}

// probe reads a key on all replicas. If only the others can, the round evicts the one on this node.
func (t *term) probe(key string) {
	if end, err := t.host.Sequencer.BeginWrite(t.ctx, t.partition.Index); err == nil {
		defer end()
		_, _ = t.broadcast(follower.Request{Op: follower.OpSummarize, Keys: []string{key}}) // the round reports its failures
	}
}

// HasItems reports whether the storage of this node has any item of a partition. It needs no map.
func (db *DB) HasItems(ctx context.Context, partitionID string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, follower.StallTime)
	defer cancel()
	return follower.Detached(ctx, db.host, func() (bool, error) {
		extent, err := db.host.Storage.Read(ctx, partitionID, firstItem, func(appdata.Item) {})
		return extent.Items > 0, err
	})
}
