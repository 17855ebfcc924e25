package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Restored counts the keys of a backup by what has become of them.
type Restored struct {
	// Written were stored. Kept existed already, and Expired had expired.
	Written, Kept, Expired int
}

// Restore writes the keys of a backup into a cluster. It first verifies the backup. It refuses a
// cluster that has keys, unless it shall continue an earlier restore. It never overwrites a key.
func Restore(ctx context.Context, c *client.Client, from Place, again bool) (done Restored, err error) {
	m, err := Verify(ctx, from)
	if err != nil {
		return done, err
	}
	if !again {
		for item, err := range c.Scan(ctx, "", client.ScanOptions{PageItems: 1}) {
			if err != nil {
				return done, err
			}
			return done, fmt.Errorf("the cluster has keys, such as %q: restore into an empty one; to continue a restore that was interrupted, use --continue, which keeps all keys that exist", item.Key)
		}
	}
	cluster, err := bulk.Connect(ctx, c)
	if err != nil {
		return done, err
	}
	n, err := cluster.Write(ctx, records(ctx, from, m), bulk.WriteOptions{})
	return Restored{n[bulk.Created], n[bulk.Unchanged] + n[bulk.Kept] + n[bulk.Locked], n[bulk.Expired]}, err
}

// records returns the keys of all files.
func records(ctx context.Context, from Place, m Manifest) bulk.Records {
	return func(yield func(bulk.Record, error) bool) {
		stopped := errors.New("the caller wants no more records")
		for _, f := range m.Files {
			err := readFile(ctx, from, f, func(r bulk.Record) error {
				if !yield(r, nil) {
					return stopped
				}
				return nil
			})
			if err != nil {
				if !errors.Is(err, stopped) {
					yield(bulk.Record{}, err)
				}
				return
			}
		}
	}
}
