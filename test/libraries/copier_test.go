//go:build unix

package libraries_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var databases atomic.Int32

// placesFor returns a function that makes an empty place for a kind of storage.
func placesFor(t *testing.T, kind string) func() string {
	switch kind {
	case "Redis":
		return func() string { return "redis://" + realserver.StartRedis(t).Addr }
	case "PostgreSQL":
		server := realserver.StartPostgres(t)
		return func() string { return server.NewDatabase(fmt.Sprint("node", databases.Add(1))) }
	default:
		return t.TempDir
	}
}

func partitionID(i int) string { return fmt.Sprint("partition-", i) }

// fill stores items with random values in a partition. Every tenth is marked as deleted.
func fill(storage clusterkit.Storage, partition, count, valueBytes int) error {
	random := rand.NewChaCha8([32]byte{byte(partition)})
	var items []clusterkit.Item
	for i := range count {
		item := clusterkit.Item{Key: fmt.Sprintf("%c-%d-%07d", "aZ_"[i%3], valueBytes, i), Value: make([]byte, valueBytes), Deleted: i%10 == 9}
		item.Version = clusterkit.Version{Epoch: 1, Counter: uint64(i)}
		_, _ = random.Read(item.Value)
		if items = append(items, item); len(items)*(valueBytes+1000) < 4<<20 && i < count-1 {
			continue
		}
		if err := storage.Store(context.Background(), partitionID(partition), items); err != nil {
			return err
		}
		items = nil
	}
	return nil
}

// eachBatch reads a partition in batches of the copier's size.
func eachBatch(storage clusterkit.Storage, partition int, use func([]clusterkit.Item) error) error {
	const maxItems, maxBytes = 1000, 1 << 20
	for after, limit := "", 16; ; {
		var items []clusterkit.Item
		size := 0
		err := storage.Read(context.Background(), partitionID(partition), after, limit, func(item clusterkit.Item) bool {
			item.Value = bytes.Clone(item.Value)
			items = append(items, item)
			size += len(item.Key) + len(item.Value)
			return len(items) < limit && size < maxBytes
		})
		if err != nil || len(items) == 0 {
			return err
		}
		if err := use(items); err != nil {
			return err
		}
		after, limit = items[len(items)-1].Key, min(maxBytes*len(items)/size+1, maxItems)
	}
}

// contentOf returns the number of items in a partition, and their hash.
func contentOf(t *testing.T, storage clusterkit.Storage, partition int) string {
	hash, count := sha256.New(), 0
	must(t, eachBatch(storage, partition, func(items []clusterkit.Item) error {
		for _, item := range items {
			hash.Write(append([]byte(item.Key), recordOf(item)...))
			count++
		}
		return nil
	}))
	return fmt.Sprintf("%d items, %x", count, hash.Sum(nil)[:8])
}

func TestAPartitionMovesBetweenRealStorages(t *testing.T) {
	for kind, open := range storages {
		t.Run(kind, func(t *testing.T) {
			newPlace := placesFor(t, kind)
			from, err := open(newPlace())
			must(t, err)
			to, err := open(newPlace())
			must(t, err)
			empty := contentOf(t, to, 0)
			must(t, fill(from, 0, 1100, 20))
			must(t, fill(from, 0, 2, 3<<20))
			want := contentOf(t, from, 0)

			options := clusterkit.Options{NodeID: "node-1", HTTPAddr: freeport.Addr(t), Bootstrap: true, Config: &clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1}}
			first := start(t, options, func(ck *clusterkit.ClusterKit) { ck.CopyPartitions(from) })
			start(t, clusterkit.Options{NodeID: "node-2", HTTPAddr: freeport.Addr(t), JoinAddr: options.HTTPAddr}, func(ck *clusterkit.ClusterKit) { ck.CopyPartitions(to) })
			await.NoError(t, "the drain", func() error { return first.Drain(t.Context(), "node-1") })
			await.True(t, "the deletion on the first node", func() bool {
				found := false
				err := from.Read(t.Context(), partitionID(0), "", 1, func(clusterkit.Item) bool { found = true; return false })
				return err == nil && !found
			})
			if got := contentOf(t, to, 0); got != want || got == empty {
				t.Errorf("the second node has %s, want %s", got, want)
			}
		})
	}
}

// Each node has another kind of storage, and becomes the primary in turn.
func TestADBWorksOnRealStorages(t *testing.T) {
	var nodes []*clusterkit.ClusterKit
	var opened []clusterkit.Storage
	var db *clusterkit.DB
	first := freeport.Addr(t)
	options := clusterkit.Options{HTTPAddr: first, Bootstrap: true, Config: &clusterkit.Config{PartitionCount: 1, ReplicationFactor: len(storages)}}
	for kind, open := range storages {
		storage, err := open(placesFor(t, kind)())
		must(t, err)
		opened = append(opened, storage)
		options.NodeID = kind
		nodes = append(nodes, start(t, options, func(ck *clusterkit.ClusterKit) { db = clusterkit.NewDB(ck, storage) }))
		options = clusterkit.Options{HTTPAddr: freeport.Addr(t), JoinAddr: first}
	}
	await.Settled(t, first, len(nodes))

	for round, ck := range nodes {
		await.True(t, "the handover", func() bool {
			_, err := ck.Relocate(t.Context(), 0, clusterkit.Relocation{Primary: ck.GetMyNodeID()})
			return err == nil && ck.Map().Partitions[0].Primary == ck.GetMyNodeID()
		})
		for _, key := range []string{"a", "az", "b", "größe", "À"} {
			await.NoError(t, "the update", func() error {
				return db.Update(t.Context(), key, func(item clusterkit.Item, _ bool) (clusterkit.Item, error) {
					if len(item.Value) < round {
						t.Errorf("%s has %q for %q in round %d", ck.GetMyNodeID(), item.Value, key, round)
					}
					return clusterkit.Item{Value: make([]byte, round+1)}, nil
				})
			})
		}
	}
	for _, storage := range opened[1:] {
		await.True(t, "equal replicas", func() bool { return contentOf(t, storage, 0) == contentOf(t, opened[0], 0) })
	}
}

// A source can lose its copy while it serves a page. Read may then fail, but it must not panic or
// yield a damaged item.
func TestRealStoragesCanBeReadDuringADeletion(t *testing.T) {
	const rounds, items, valueBytes = 20, 3, 20
	for kind, open := range storages {
		t.Run(kind, func(t *testing.T) {
			storage, err := open(placesFor(t, kind)())
			must(t, err)
			checkItem := func(item clusterkit.Item) bool {
				if len(item.Value) != valueBytes {
					t.Errorf("the value of %s has %d bytes, want %d", item.Key, len(item.Value), valueBytes)
				}
				return true
			}
			empty := contentOf(t, storage, 0)
			for range rounds {
				must(t, fill(storage, 0, items, valueBytes))
				deleted := make(chan error, 1)
				go func() { deleted <- storage.Delete(t.Context(), partitionID(0)) }()
				for len(deleted) == 0 {
					_ = storage.Read(t.Context(), partitionID(0), "", items, checkItem)
				}
				must(t, <-deleted)
				if got := contentOf(t, storage, 0); got != empty {
					t.Fatalf("the deleted partition has %s", got)
				}
			}
		})
	}
}
