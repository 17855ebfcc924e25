package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const aboutSizes = `Sizes are in bytes per replica, as reported by MEMORY USAGE. They are estimated for collections over
512 elements or 20 MiB. No values are transferred. --timeout applies to each request.`

const (
	// keysPerRequest is how many keys one request measures. Writes of these keys wait for it.
	keysPerRequest   = 256
	parallelRequests = 4
	// A window of keys is measured when it takes windowBytes of memory, with keyOverhead for each key.
	windowBytes = 8 << 20
	keyOverhead = 100
)

// measuredKey is a key with its size. bytes is 0 if the key was deleted since the scan.
type measuredKey struct {
	name, kind string
	database   int
	bytes      int64
}

// measureKeys calls visit for each key with a prefix, sorted by database and name. Without --db, it covers
// all databases that the user may read.
func (k *kvctl) measureKeys(ctx context.Context, c *client.Client, prefix string, visit func(measuredKey)) error {
	cluster, err := bulk.Connect(ctx, c)
	if err != nil {
		return err
	}
	keys := bulk.Selection{Database: kvwire.AllDatabases, Prefix: prefix}
	if k.Database.Given {
		keys.Database = k.Database.Number
	}
	m := measurement{client: c, partitions: cluster.Partitions, visit: visit}
	databases, err := cluster.Databases(ctx, keys)
	for i := 0; err == nil && i < len(databases); i++ {
		err = m.scan(ctx, databases[i], prefix)
	}
	if errors.Is(err, api.ErrForbidden) {
		return fmt.Errorf("%w: select keys that you can read with PREFIX and --db", err)
	}
	if err == nil && m.visited == 0 {
		k.WarnOfPattern(prefix)
	}
	return err
}

// measurement measures the keys of a sorted scan, one window at a time. A window is large, so that it fills a
// request for each partition. A request with keys of several partitions would be a transaction.
type measurement struct {
	client     *client.Client
	partitions int
	visit      func(measuredKey)
	visited    int
}

func (m *measurement) scan(ctx context.Context, database int, prefix string) error {
	var window []*measuredKey
	used := 0
	options := client.ScanOptions{Sorted: true, KeysOnly: true, PageItems: api.MaxScanItems}
	for item, err := range m.client.Database(database).Scan(ctx, prefix, options) {
		if err != nil {
			return err
		}
		if used >= windowBytes {
			if err := m.flush(ctx, window); err != nil {
				return err
			}
			window = window[:0]
			used = 0
		}
		window = append(window, &measuredKey{name: item.Key, kind: item.Type, database: database})
		used += len(item.Key) + keyOverhead
	}
	return m.flush(ctx, window)
}

// flush measures the keys of a window, and visits them in order.
func (m *measurement) flush(ctx context.Context, window []*measuredKey) error {
	byPartition := make([][]*measuredKey, m.partitions)
	for _, key := range window {
		partition := topology.PartitionOf(topology.HashCRC16Slots, key.name, m.partitions)
		byPartition[partition] = append(byPartition[partition], key)
	}
	requests, ctx := errgroup.WithContext(ctx)
	requests.SetLimit(parallelRequests)
	for _, keys := range byPartition {
		for chunk := range slices.Chunk(keys, keysPerRequest) {
			requests.Go(func() error { return m.measure(ctx, chunk) })
		}
	}
	if err := requests.Wait(); err != nil {
		return fmt.Errorf("measure the keys: %w", err)
	}
	for _, key := range window {
		if key.bytes > 0 {
			m.visited++
			m.visit(*key)
		}
	}
	return nil
}

// measure sets the sizes of some keys. It splits them if their collections exceed what one request may read.
func (m *measurement) measure(ctx context.Context, keys []*measuredKey) error {
	commands := make([][]string, len(keys))
	for i, key := range keys {
		commands[i] = []string{"MEMORY", "USAGE", key.name, "SAMPLES", "0"} // as many samples as possible
	}
	replies, err := m.client.Database(keys[0].database).Commands(ctx, commands...)
	if half := len(keys) / 2; half > 0 && errors.Is(err, api.ErrTooLarge) {
		return errors.Join(m.measure(ctx, keys[:half]), m.measure(ctx, keys[half:]))
	}
	for i := 0; err == nil && i < len(keys); i++ {
		if !replies[i].IsNil() {
			keys[i].bytes, err = replies[i].Int()
		}
	}
	return err
}

// insertTop inserts a row into a sorted list, and keeps the first limit rows.
func insertTop[T any](rows []T, row T, limit int, compare func(a, b T) int) []T {
	i, _ := slices.BinarySearchFunc(rows, row, compare)
	rows = slices.Insert(rows, i, row)
	return rows[:min(len(rows), limit)]
}
