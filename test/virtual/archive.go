package virtual

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	archiveDatabase = 5
	// coldKeys is the number of keys that each partition gets before the first fault.
	coldKeys = 3
)

// archive has keys that are written once, so that no later write hides their loss or corruption.
type archive struct {
	shape shape
	// rounds counts the calls of writeRound.
	rounds int
	// acknowledged has the keys of the successful writes, by partition, oldest first.
	acknowledged [][]string
}

// archivedValue returns the value of a key. A search for it in a node's files finds no other data.
// Half of the values are stored in Badger's tables, and the longer ones in the value log.
func archivedValue(key string) []byte {
	sum := sha256.Sum256([]byte(key))
	if sum[0]%2 == 0 {
		return sum[:]
	}
	return fmt.Appendf(nil, "%-200x", sum)
}

// writeRound tries to write one new key to each partition.
func (a *archive) writeRound(ctx context.Context, kv *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, requestWithin)
	defer cancel()
	a.rounds++
	errs := make([]error, a.shape.partitions)
	var writes sync.WaitGroup
	for partition := range errs {
		key := a.shape.keyIn(partition, fmt.Sprintf("archive/%d/", a.rounds))
		writes.Go(func() {
			_, errs[partition] = kv.Database(archiveDatabase).Set(ctx, key, archivedValue(key))
			if errs[partition] == nil {
				a.acknowledged[partition] = append(a.acknowledged[partition], key)
			}
		})
	}
	writes.Wait()
	return errors.Join(errs...)
}

// startArchive writes the cold keys, and moves them from the WAL to the storage.
func (c *campaign) startArchive() {
	c.archive = &archive{shape: c.shape, acknowledged: make([][]string, c.shape.partitions)}
	for range coldKeys {
		if err := c.archive.writeRound(c.t.Context(), c.client); err != nil {
			c.t.Fatalf("write the archive: %v", err)
		}
	}
	c.verifyReplicas() // each replica stores its committed writes for the comparison
	// After a restart, the keys are in Badger's tables, and their WAL segment can be dropped.
	for _, id := range c.members {
		c.kill(id)
	}
	for _, id := range c.members {
		c.cluster.Restart(id)
	}
	c.cluster.WaitHealthy()
}

// readArchive reads the acknowledged keys of a partition, and returns those that do not exist.
func (c *campaign) readArchive(partition int) (missing []string) {
	kv := c.adminClient().Database(archiveDatabase)
	for _, key := range c.archive.acknowledged[partition] {
		value, err := kv.Get(c.t.Context(), key)
		switch {
		case errors.Is(err, api.ErrNotFound):
			missing = append(missing, key)
		case err != nil:
			c.story.found(Unserved, key, "%v", err)
		case !bytes.Equal(value.Data, archivedValue(key)):
			c.story.found(check.Corrupt, key, "a read returns %.40q", value.Data)
		}
	}
	return missing
}

// demandArchive reports the acknowledged keys that a partition has lost.
func (c *campaign) demandArchive(partition int) {
	for _, key := range c.readArchive(partition) {
		c.story.found(check.Lost, key, "it was acknowledged, and partition-%d lacks it", partition)
	}
}
