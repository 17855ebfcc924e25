package bulk

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	keyPrefix = "bulk:"
	keyBytes  = len(keyPrefix) + 16
)

// dataset is a repeatable set of random keys with random values.
type dataset struct {
	keys, valueBytes int
	// overwritten is the number of keys, from the first one, that have their second value.
	overwritten int
}

// newDataset returns a dataset of the given size, unless the flags choose another.
func newDataset(keys, size int) dataset {
	return dataset{keys: cmp.Or(*keyCount, keys), valueBytes: cmp.Or(*valueBytes, size)}
}

// datasetOfBytes is like newDataset, for a total size.
func datasetOfBytes(total, size int) dataset {
	size = cmp.Or(*valueBytes, size)
	return newDataset(total/(keyBytes+size), size)
}

func (d dataset) mebibytes() float64 { return float64(d.keys) * float64(keyBytes+d.valueBytes) / mib }

func (d dataset) item(i int) (key string, value []byte) {
	id := xxhash.Sum64String(strconv.Itoa(i))
	random := rand.NewPCG(id, 0)
	if i < d.overwritten {
		random.Seed(id, 1)
	}
	value = make([]byte, 0, d.valueBytes+8)
	for len(value) < d.valueBytes {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	return fmt.Sprintf("%s%016x", keyPrefix, id), value[:d.valueBytes]
}

// write stores the items from first to before end. Each batch stays within one partition, so that
// it needs no distributed transaction.
func (c *cluster) write(d dataset, first, end int) {
	c.t.Helper()
	writers, ctx := errgroup.WithContext(c.ctx)
	writers.SetLimit(8)
	batches := map[int][]api.Command{}
	send := func(partition int) {
		batch := batches[partition]
		delete(batches, partition)
		writers.Go(func() error {
			_, err := c.client.Batch(ctx, batch...)
			return err
		})
	}
	batchKeys := min(api.MaxBatchCommands, 1+(128<<10)/d.valueBytes)
	for i := first; i < end && ctx.Err() == nil; i++ {
		key, value := d.item(i)
		partition := topology.PartitionOf(topology.HashCRC16Slots, key, *partitions)
		batches[partition] = append(batches[partition], api.Command{Op: api.OpSet, Key: []byte(key), Value: value})
		if len(batches[partition]) == batchKeys {
			send(partition)
		}
	}
	for partition := range batches {
		send(partition)
	}
	must(c.t, "write", writers.Wait())
}

// checkData fails the test unless the cluster has exactly the items of the dataset.
func (c *cluster) checkData(d dataset) {
	c.t.Helper()
	var want, got uint64
	for i := range d.keys {
		want += hashItem(d.item(i))
	}
	count := 0
	for item, err := range c.client.Scan(c.ctx, keyPrefix, client.ScanOptions{PageItems: api.MaxScanItems}) {
		must(c.t, "scan", err)
		got += hashItem(item.Key, item.Data)
		count++
	}
	if count != d.keys || got != want {
		c.t.Errorf("the cluster has %d keys with digest %x, want %d with %x", count, got, d.keys, want)
	}
}

func hashItem(key string, value []byte) uint64 { return xxhash.Sum64(append([]byte(key), value...)) }
