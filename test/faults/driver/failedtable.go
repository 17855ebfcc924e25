package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// This fault keeps a node from creating one table of a Badger compaction, and
// checks that it loses no key. It needs no privileges: an empty file takes the table's name.
//
// A compaction needs eight full memtables. So the fault overwrites 14 MB of long keys
// about ten times. Between these lie counters, which are written once and show a loss.

// FailedTableCount is the value of each counter.
const FailedTableCount = "41"

// FailedTableKeyBytes is the length of the long keys for a regular kvnode.
const FailedTableKeyBytes = 4000

const (
	counters  = 3500
	batchKeys = 100
	// maxPasses limits how often the long keys are written. A node that is no longer
	// the primary needs the most.
	maxPasses = 60
	// aftermath is how long the counters are watched after the table has failed.
	aftermath    = time.Second
	readInterval = 25 * time.Millisecond
)

// FailedTable is a failed table on one node.
type FailedTable struct {
	// Counters are keys of one partition, of which the node was the primary.
	Counters []string
	// Table is the name of the file that could not be created.
	Table string
	// Ends is how often the node ended and was started again.
	Ends int

	cluster  *localcluster.Cluster
	node     int
	client   *client.Client
	keyBytes int
}

// InjectFailedTable writes until a table of node i has failed. That node must be a primary. Inject
// returns an error if a counter reads as absent meanwhile. keyBytes is [FailedTableKeyBytes], or less for
// a node with smaller memtables: all long keys together should nearly fill one.
func InjectFailedTable(ctx context.Context, c *localcluster.Cluster, i int, cl *client.Client, keyBytes int) (*FailedTable, error) {
	f := &FailedTable{cluster: c, node: i, client: cl, keyBytes: keyBytes}
	if err := f.chooseCounters(ctx); err != nil {
		return nil, err
	}
	if err := f.write(ctx, "MSET", 0, FailedTableCount); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop(nil)
	watcher.Go(func() { stop(f.watch(ctx)) })

	o := &obstacle{dir: tableDir(c.Nodes()[i])}
	err := f.compact(ctx, o)
	if err == nil {
		f.Table = tableName(o.number)
		o.settle(ctx, aftermath)
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return f, errors.Join(err, o.remove())
}

func (f *FailedTable) chooseCounters(ctx context.Context) error {
	status, err := f.cluster.Status(ctx)
	if err != nil {
		return err
	}
	node := f.cluster.Nodes()[f.node].ID
	for n := range 100 * len(status.Partitions) {
		tag := fmt.Sprintf("{table-%d}", n)
		if p := status.Partitions[topology.PartitionOf(topology.HashCRC16Slots, tag, len(status.Partitions))]; p.Primary == node {
			for i := range counters {
				f.Counters = append(f.Counters, fmt.Sprintf("%s%04d", tag, i))
			}
			return nil
		}
	}
	return fmt.Errorf("%s is the primary of no partition", node)
}

// compact writes the long keys until a compaction has met the obstacle.
func (f *FailedTable) compact(ctx context.Context, o *obstacle) error {
	for range maxPasses {
		if met, err := o.advance(); met || err != nil {
			return err
		}
		if err := f.write(ctx, "MSET", f.keyBytes, ""); err != nil {
			return err
		}
		if o.met() {
			return nil
		}
		if err := f.Supervise(ctx, f.store); err != nil {
			return err
		}
		o.settle(ctx, compactionDelay)
	}
	return errors.New("no compaction has tried to create the table")
}

// store lets the primary move the long keys from its memory to Badger, which it does before
// a scan. No key matches, so none is sent.
func (f *FailedTable) store(ctx context.Context) error {
	node := f.dial()
	defer func() { _ = node.Close() }()
	scan := node.Scan(ctx, 0, "no such ke?", api.MaxScanItems).Iterator()
	scan.Next(ctx)
	return scan.Err()
}

func (f *FailedTable) dial() *redis.Client {
	return redis.NewClient(&redis.Options{Addr: f.cluster.Nodes()[f.node].RESPAddr, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute})
}

// write runs MSET or DEL on each counter's key, extended by padding bytes. It uses the Redis
// protocol, because JSON takes most of the time for so many bytes.
func (f *FailedTable) write(ctx context.Context, command string, padding int, value ...any) error {
	node := f.dial()
	defer func() { _ = node.Close() }()
	suffix := strings.Repeat("x", padding)
	for keys := range slices.Chunk(f.Counters, batchKeys) {
		args := []any{command}
		for _, key := range keys {
			args = append(append(args, key+suffix), value...)
		}
		if err := f.Supervise(ctx, func(ctx context.Context) error { return node.Do(ctx, args...).Err() }); err != nil {
			return err
		}
	}
	return nil
}

// Supervise repeats an attempt until it succeeds, and starts the node if it has ended.
func (f *FailedTable) Supervise(ctx context.Context, attempt func(context.Context) error) error {
	ends, err := f.cluster.Supervise(ctx, f.node, attempt)
	f.Ends += ends
	return err
}

// watch reads counters until one is absent or ctx ends. It uses scans, which no cache
// answers. Reads may fail.
func (f *FailedTable) watch(ctx context.Context) error {
	const stride = 773 // a few reads reach all tables
	for i := 0; sleep.For(ctx, readInterval) == nil; i += stride {
		key, absent := f.Counters[i%counters], true
		for item, err := range f.client.Scan(ctx, key, client.ScanOptions{}) {
			absent = absent && err == nil && item.Key != key
		}
		if absent {
			return fmt.Errorf("the acknowledged key %s reads as absent", key)
		}
	}
	return nil
}

// ReadBack waits until the counters can be read, and returns an error if one is wrong.
func (f *FailedTable) ReadBack(ctx context.Context) error {
	for keys := range slices.Chunk(f.Counters, batchKeys) {
		var results []api.Result
		err := f.Supervise(ctx, func(ctx context.Context) (err error) {
			results, err = f.client.MGet(ctx, keys...)
			return err
		})
		if err != nil {
			return err
		}
		for i, r := range results {
			if string(r.Value) != FailedTableCount {
				return fmt.Errorf("the acknowledged key %s reads as %q, not as %s", keys[i], r.Value, FailedTableCount)
			}
		}
	}
	return nil
}

// Clear deletes the keys that Inject has written.
func (f *FailedTable) Clear(ctx context.Context) error {
	return errors.Join(f.write(ctx, "DEL", f.keyBytes), f.write(ctx, "DEL", 0))
}
