package replication

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
)

const (
	// probeTimeout limits the wait for other nodes that are asked about their state.
	probeTimeout = time.Second
	// probeKey is the key that [DB.ProbeReplicas] reads. It need not exist.
	probeKey = "probe"
	// concurrentProbes limits the partitions that are probed at a time.
	concurrentProbes = 64
)

// ProbeReplicas has each primary evict the replicas that cannot read, in the partitions that this node
// holds. In an idle partition nothing else would notice them, so a stopping node would rely on them.
// It returns after [probeTimeout] at the latest.
func (db *DB) ProbeReplicas(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var probes errgroup.Group
	probes.SetLimit(concurrentProbes)
	for _, p := range db.host.Map().Partitions {
		if len(p.InSync) > 1 && state.HasInSync(&p, db.host.ID, db.host.Store) {
			probes.Go(func() error {
				_, err := db.sendOnce(ctx, request{Op: opProbe, Partition: p.Index, Wait: probeTimeout})
				return err
			})
		}
	}
	_ = probes.Wait() // the map shows the outcome
}

// probe reads a key on all replicas. If only the others can, the round evicts the one on this node.
func (t *term) probe(key string) {
	if end, err := t.host.Sequencer.BeginWrite(t.ctx, t.partition.Index); err == nil {
		defer end()
		_, _ = t.compare([]string{key}) // the round reports its failures
	}
}

// HasItems reports whether the storage of this node has any item of a partition. It needs no map.
func (db *DB) HasItems(ctx context.Context, partitionID string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, replica.StallTime)
	defer cancel()
	first := appdata.Page{MaxItems: 1, MaxBytes: appdata.BatchBytes}
	return replica.Detached(ctx, db.host, func() (bool, error) {
		extent, err := db.host.Storage.Read(ctx, partitionID, first, func(appdata.Item) {})
		return extent.Items > 0, err
	})
}
