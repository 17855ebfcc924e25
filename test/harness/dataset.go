package harness

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	keyPrefix = "bulk:"
	// DatasetKeyBytes is the size of each key of a [Dataset].
	DatasetKeyBytes = len(keyPrefix) + 16
)

// Dataset is a repeatable set of random keys with random values.
type Dataset struct {
	Keys, ValueBytes int
	// Overwritten is the number of keys, from the first one, that have their second value.
	Overwritten int
}

// Mebibytes returns the size of all keys and values.
func (d Dataset) Mebibytes() float64 {
	return float64(d.Keys) * float64(DatasetKeyBytes+d.ValueBytes) / (1 << 20)
}

// Item returns the key and the value with a number.
func (d Dataset) Item(i int) (key string, value []byte) {
	id := xxhash.Sum64String(strconv.Itoa(i))
	random := rand.NewPCG(id, 0)
	if i < d.Overwritten {
		random.Seed(id, 1)
	}
	value = make([]byte, 0, d.ValueBytes+8)
	for len(value) < d.ValueBytes {
		value = binary.LittleEndian.AppendUint64(value, random.Uint64())
	}
	return fmt.Sprintf("%s%016x", keyPrefix, id), value[:d.ValueBytes]
}

// Write stores the items from first to before end. Each batch stays within one partition, so that
// it needs no distributed transaction.
func (d Dataset) Write(t *testing.T, ctx context.Context, kv *client.Client, partitions, first, end int) {
	t.Helper()
	writers, ctx := errgroup.WithContext(ctx)
	writers.SetLimit(8)
	batches := map[int][]api.Command{}
	send := func(partition int) {
		batch := batches[partition]
		delete(batches, partition)
		writers.Go(func() error {
			_, err := kv.Batch(ctx, batch...)
			return err
		})
	}
	batchKeys := min(api.MaxBatchCommands, 1+(128<<10)/d.ValueBytes)
	for i := first; i < end && ctx.Err() == nil; i++ {
		key, value := d.Item(i)
		partition := topology.PartitionOf(topology.HashCRC16Slots, key, partitions)
		batches[partition] = append(batches[partition], api.Command{Op: api.OpSet, Key: []byte(key), Value: value})
		if len(batches[partition]) == batchKeys {
			send(partition)
		}
	}
	for partition := range batches {
		send(partition)
	}
	must(t, "write", writers.Wait())
}

// Check fails the test unless the cluster has exactly the items of the dataset.
func (d Dataset) Check(t *testing.T, ctx context.Context, kv *client.Client) {
	t.Helper()
	var want, got uint64
	for i := range d.Keys {
		want += hashItem(d.Item(i))
	}
	count := 0
	for item, err := range kv.Scan(ctx, keyPrefix, client.ScanOptions{PageItems: api.MaxScanItems}) {
		must(t, "scan", err)
		got += hashItem(item.Key, item.Data)
		count++
	}
	if count != d.Keys || got != want {
		t.Errorf("the cluster has %d keys with digest %x, want %d with %x", count, got, d.Keys, want)
	}
}

func hashItem(key string, value []byte) uint64 { return xxhash.Sum64(append([]byte(key), value...)) }
