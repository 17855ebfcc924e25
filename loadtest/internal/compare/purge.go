package compare

import (
	"context"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// The store removes the pages of deleted collections in the background. The next turn would be charged
// for that, so each turn on collections waits for it.

const (
	purgeWithin = 2 * time.Minute
	purgePoll   = 200 * time.Millisecond
)

// awaitPurge returns when the data have shrunk to an earlier size, and the deletions are stored.
func (c *comparison) awaitPurge(ctx context.Context, s *servers, bytesBefore int64) error {
	for deadline := time.Now().Add(purgeWithin); time.Now().Before(deadline); {
		bytes, err := s.storedBytes(ctx)
		if err != nil {
			return err
		}
		if bytes <= bytesBefore {
			return c.storeBacklogs(ctx)
		}
		if err := sleep.ForCause(ctx, purgePoll); err != nil {
			return err
		}
	}
	return fmt.Errorf("the deleted collections still take space after %v", purgeWithin)
}

// storedBytes returns the size of all keys and values. It waits until the figures are current.
func (s *servers) storedBytes(ctx context.Context) (int64, error) {
	kv, err := s.goClient(withoutIDs)
	if err != nil {
		return 0, err
	}
	defer kv.Close()
	ctx, cancel := context.WithTimeout(ctx, purgeWithin)
	defer cancel()
	for {
		status, err := kv.Status(ctx)
		if err != nil {
			return 0, err
		}
		if bytes, current := totalBytes(status); current {
			return bytes, nil
		}
		if err := sleep.ForCause(ctx, purgePoll); err != nil {
			return 0, fmt.Errorf("wait for the size of the data: %w", err)
		}
	}
}

// totalBytes adds up the sizes of the partitions. current is false if one is unknown or outdated.
func totalBytes(status *client.Status) (bytes int64, current bool) {
	for _, p := range status.Partitions {
		if p.Usage == nil || p.Usage.Behind {
			return 0, false
		}
		bytes += p.Usage.Bytes
	}
	return bytes, true
}
