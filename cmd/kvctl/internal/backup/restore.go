package backup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// writers is the number of writes that are under way at the same time.
const writers = 128

// Restored counts the keys of a backup by what has become of them.
type Restored struct {
	// Written were stored. Kept existed already, and Expired had expired.
	Written, Kept, Expired int64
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
	status, err := c.Status(ctx)
	if err != nil {
		return done, err
	}
	now := clusterClock(status)
	var written, kept, expired atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(writers)
	for _, f := range m.Files {
		if err = readFile(ctx, from, f, func(r record) error {
			o := client.SetOptions{If: api.IfAbsent}
			if r.Expires != nil {
				if o.TTL = r.Expires.Sub(now()).Truncate(time.Millisecond); o.TTL <= 0 {
					expired.Add(1)
					return nil
				}
			}
			group.Go(func() error {
				_, err := c.SetWith(ctx, r.key(), r.value(), o)
				switch {
				case err == nil:
					written.Add(1)
				case errors.Is(err, api.ErrConditionFailed):
					kept.Add(1)
				default:
					return err
				}
				return nil
			})
			return ctx.Err()
		}); err != nil {
			break
		}
	}
	if failed := group.Wait(); failed != nil {
		err = failed
	}
	return Restored{written.Load(), kept.Load(), expired.Load()}, err
}
