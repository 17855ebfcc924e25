package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// copier writes snapshots of partitions, and the changes in their logs, to files. It does not describe the
// files in a manifest: a [run] or a [keeper] does that.
type copier struct {
	cluster Cluster
	source  *bulk.Cluster
	to      Place
	// folder begins the names of new files. It is empty, or ends with a slash.
	folder string
	// throttle is nil without a rate.
	throttle *bulk.Throttle
	// The copier reads the keys with the prefix in the databases, or in all if there are none. It calls
	// observe for each record of a snapshot.
	prefix    string
	databases []int
	observe   func(bulk.Record)
	// afterFlush is called when all changes that were read are in files. It gets the new files, if any.
	afterFlush func(ctx context.Context, files []File) error

	follower
}

// writePartition writes a snapshot of a partition to a new file. It uses only fields that never change.
func (c *copier) writePartition(ctx context.Context, source *bulk.Cluster, partition int) (f File, err error) {
	for range bulk.SnapshotAttempts {
		err = c.cluster.OutlastLarge(ctx, func() error {
			f, err = writeLines(ctx, c.to, c.folder+partitionName(partition), source.Now(), recordLines, c.snapshot(ctx, source, partition))
			return err
		})
		if !errors.Is(err, api.ErrSnapshotGone) {
			return f, err
		}
	}
	return f, fmt.Errorf("partition %d was read %d times, and each time its snapshot ended too early: nodes restart, partitions move, or a disk is nearly full; rerun the command later, or allow a higher rate: %w", partition, bulk.SnapshotAttempts, err)
}

// snapshot returns the records of a new snapshot of a partition, at the rate of the throttle.
func (c *copier) snapshot(ctx context.Context, source *bulk.Cluster, partition int) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		for _, keys := range c.selections() {
			for record, err := range source.Snapshot(ctx, partition, keys, c.throttle) {
				if err == nil {
					c.observe(record)
				}
				if !yield(record, err) || err != nil {
					return
				}
			}
		}
	}
}

// selections returns the keys to copy, in the parts that one scan can read.
func (c *copier) selections() (all []bulk.Selection) {
	if len(c.databases) == 0 {
		return []bulk.Selection{{Database: kvwire.AllDatabases, Prefix: c.prefix}}
	}
	for _, database := range c.databases {
		all = append(all, bulk.Selection{Database: database, Prefix: c.prefix})
	}
	return all
}
