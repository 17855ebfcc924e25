package copier_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// disk has the items of one store. It outlasts the processes of its node.
type disk struct {
	mu         sync.Mutex
	partitions map[string]map[string]clusterkit.Item
	// copiedItems and copiedBytes count what the copier has stored, and largest is its largest batch.
	copiedItems, copiedBytes, largest int
}

func (d *disk) read(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	items := d.partitions[partitionID]
	for _, key := range slices.Sorted(maps.Keys(items)) {
		if key > after && !yield(items[key]) {
			break
		}
	}
	return nil
}

func (d *disk) put(partitionID string, items ...clusterkit.Item) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.partitions[partitionID] == nil {
		d.partitions[partitionID] = map[string]clusterkit.Item{}
	}
	for _, item := range items {
		if !d.partitions[partitionID][item.Key].Version.After(item.Version) {
			d.partitions[partitionID][item.Key] = item
		}
	}
}

func (d *disk) store(_ context.Context, partitionID string, items []clusterkit.Item) error {
	d.put(partitionID, items...)
	size := 0
	for _, item := range items {
		size += len(item.Key) + len(item.Value)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.copiedItems += len(items)
	d.copiedBytes += size
	d.largest = max(d.largest, size)
	return nil
}

func (d *disk) drop(_ context.Context, partitionID string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.partitions, partitionID)
	return nil
}

func (d *disk) items(partitionID string) map[string]clusterkit.Item {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.partitions[partitionID])
}

func (d *disk) copied() (items, bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.copiedItems, d.copiedBytes
}

type write struct {
	PartitionID string
	Item        clusterkit.Item
}

// world is a cluster of an application on the copier.
type world struct {
	*clustertest.Cluster
	t *testing.T
	// disks is by store ID, and puts has the endpoint of each process.
	disks, puts sync.Map
}

// newWorld starts the nodes. change may replace the functions of a node's storage.
func newWorld(t *testing.T, config clustertest.Config, change func(ck *clusterkit.ClusterKit, s *clusterkit.Storage)) *world {
	w := &world{t: t}
	config.Timeout = 5 * time.Minute
	config.Prepare = func(ck *clusterkit.ClusterKit) {
		d := w.diskOf(ck.StoreID())
		w.puts.Store(ck, clusterkit.NewEndpoint(ck, "put", func(_ context.Context, r write) (struct{}, error) {
			d.put(r.PartitionID, r.Item)
			return struct{}{}, nil
		}))
		storage := clusterkit.Storage{Read: d.read, Store: d.store, Delete: d.drop}
		if change != nil {
			change(ck, &storage)
		}
		ck.CopyPartitions(storage)
	}
	w.Cluster = clustertest.New(t, config)
	w.WaitHealthy()
	return w
}

func (w *world) diskOf(storeID string) *disk {
	d, _ := w.disks.LoadOrStore(storeID, &disk{partitions: map[string]map[string]clusterkit.Item{}})
	return d.(*disk)
}

func (w *world) disk(nodeID string) *disk { return w.diskOf(w.Node(nodeID).StoreID()) }

// write makes one attempt on the primary of the key. It returns the item with its version.
func (w *world) write(item clusterkit.Item) (write, error) {
	for _, ck := range w.Nodes() {
		p, err := ck.GetPartition(item.Key)
		put, prepared := w.puts.Load(ck)
		if err != nil || !prepared || !ck.IsPrimary(p) {
			continue
		}
		var first sync.Once
		err = ck.Replicate(context.Background(), p, func(ctx context.Context, node *clusterkit.Node, version clusterkit.Version) error {
			first.Do(func() { item.Version = version })
			_, err := put.(*clusterkit.Endpoint[write, struct{}]).Call(ctx, node, write{p.ID, item})
			return err
		})
		return write{p.ID, item}, err
	}
	return write{}, errors.New("there is no primary")
}

func (w *world) mustWrite(item clusterkit.Item) {
	w.t.Helper()
	w.Eventually("the write of "+item.Key, func() bool {
		_, err := w.write(item)
		return err == nil
	})
}

func keyOf(i int) string { return fmt.Sprintf("key-%05d", i) }

// fill puts items on the disks of all copies. Their versions are below those of all writes.
func (w *world) fill(count, valueBytes int) (filled []write) {
	ck := w.Nodes()[0]
	for i := range count {
		item := clusterkit.Item{Key: keyOf(i), Value: make([]byte, valueBytes), Version: clusterkit.Version{Counter: 1}}
		copy(item.Value, item.Key)
		p, err := ck.GetPartition(item.Key)
		w.must(err)
		for _, c := range p.Members {
			w.diskOf(c.Store).put(p.ID, item)
		}
		filled = append(filled, write{p.ID, item})
	}
	return filled
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) throttle(bytesPerSecond int) {
	w.t.Helper()
	w.must(w.Nodes()[0].SetMetadata(w.t.Context(), migration.OverrideKey, fmt.Sprintf(`{"bytes_per_second":%d}`, bytesPerSecond)))
}

// reports returns the copies that GET /moves of a node lists.
func (w *world) reports(nodeID string) []migration.Report { return w.moves(nodeID).Copies }

func (w *world) moves(nodeID string) (answer struct {
	Copies    []migration.Report
	Rebalance *migration.Rebalance
}) {
	resp, err := w.HTTPClient().Get("http://" + nodeID + ":8080/moves")
	w.must(err)
	defer resp.Body.Close()
	w.must(json.NewDecoder(resp.Body).Decode(&answer))
	return answer
}

// awaitCopied waits until the copier of a node has stored that many items.
func (w *world) awaitCopied(nodeID string, count int) {
	w.t.Helper()
	w.Eventually(fmt.Sprint(count, " items on ", nodeID), func() bool {
		items, _ := w.disk(nodeID).copied()
		return items >= count
	})
}

// settle waits until all moves are done. All copies of a partition must then be equal.
func (w *world) settle() {
	w.t.Helper()
	w.WaitReady()
	w.WaitHealthy()
	for _, p := range w.Map().Partitions {
		want := w.disk(p.Primary).items(p.ID)
		for _, c := range p.Members {
			if got := w.diskOf(c.Store).items(p.ID); !maps.EqualFunc(got, want, sameItem) {
				w.t.Errorf("%s: the %d items on %s differ from the %d on %s", p.ID, len(got), c.Node, len(want), p.Primary)
			}
		}
	}
}

func sameItem(a, b clusterkit.Item) bool {
	return a.Key == b.Key && a.Version == b.Version && a.Deleted == b.Deleted && string(a.Value) == string(b.Value)
}
