package boltstorage_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/boltstorage"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// node is a [clustertest.Application] with a Store in its data directory.
type node struct {
	ck    *clusterkit.ClusterKit
	store *boltstorage.Store
	// db is nil with CopyPartitions.
	db *clusterkit.DB
}

func (n *node) ClusterKit() *clusterkit.ClusterKit { return n.ck }
func (n *node) Start() error                       { return n.ck.StartInBackground() }

func (n *node) Stop(ctx context.Context) error {
	if errors.Is(n.ck.Err(), clusterkit.ErrStopped) {
		return n.store.Close()
	}
	return errors.Join(n.ck.Shutdown(ctx), n.store.Close())
}

// newCluster starts three nodes. They have a DB if they purge tombstones, and use CopyPartitions
// otherwise. nodes has the latest start of each.
func newCluster(t *testing.T, partitions int, tombstones boltstorage.Tombstones) (c *clustertest.Cluster, nodes map[string]*node) {
	nodes = map[string]*node{}
	open := func(o clusterkit.Options) (clustertest.Application, error) {
		store, err := boltstorage.Open(filepath.Join(o.DataDir, "items.db"), tombstones)
		if err != nil {
			return nil, err
		}
		ck, err := clusterkit.NewClusterKit(o)
		if err != nil {
			return nil, errors.Join(err, store.Close())
		}
		n := &node{ck: ck, store: store}
		if tombstones == boltstorage.PurgeTombstones {
			n.db = clusterkit.NewDB(ck, store.Storage())
			n.db.GroupCommit(store.StoreAll)
		} else {
			ck.CopyPartitions(store.Storage())
		}
		nodes[o.NodeID] = n
		return n, nil
	}
	c = clustertest.New(t, clustertest.Config{Cluster: clusterkit.Config{PartitionCount: partitions}, Open: open})
	c.WaitHealthy()
	return c, nodes
}

func expectValue(t *testing.T, db *clusterkit.DB, want clusterkit.Item) {
	t.Helper()
	got, found, err := db.Read(t.Context(), want.Key)
	if err != nil || found == want.Deleted || !bytes.Equal(got.Value, want.Value) {
		t.Errorf("the key %.20q of %d bytes has %.20q, want %.20q: found %v, error %v", want.Key, len(want.Key), got.Value, want.Value, found, err)
	}
}

func TestADBKeepsItsItemsThroughAnAbsenceAJoinAndAFullRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := newCluster(t, 4, boltstorage.PurgeTombstones)
		items := []clusterkit.Item{{Key: "\x00\xff"}, {Key: strings.Repeat("k", 100_000), Value: []byte("long")}}
		for i := range 20 {
			items = append(items, clusterkit.Item{Key: fmt.Sprint("key-", i), Value: []byte("value")})
		}
		must(t, nodes["node-1"].db.Write(t.Context(), items...))

		// node-3 misses deletions, of which the others keep no tombstone.
		c.Kill("node-3")
		for i := 10; i < len(items); i++ {
			items[i] = clusterkit.Item{Key: items[i].Key, Deleted: true}
		}
		c.Eventually("the deletions", func() bool { return nodes["node-1"].db.Write(t.Context(), items[10:]...) == nil })
		c.Restart("node-3")
		c.Add("node-4")
		c.WaitReady()
		c.WaitHealthy()

		ids := c.IDs()
		for _, id := range ids {
			c.Kill(id)
		}
		for _, id := range ids {
			c.Restart(id)
		}
		c.WaitReady()
		c.WaitHealthy()
		for _, item := range items {
			expectValue(t, nodes["node-3"].db, item)
		}
	})
}

func TestTheLargestItemsOfADBEvictNoReplica(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		const limit = 32 << 20
		c, nodes := newCluster(t, 1, boltstorage.PurgeTombstones)
		before := fmt.Sprint(c.Map().Partitions)
		db := nodes["node-2"].db
		for _, item := range []clusterkit.Item{{Key: strings.Repeat("k", limit)}, {Key: "v", Value: make([]byte, limit-1)}} {
			must(t, db.Write(t.Context(), item))
			expectValue(t, db, item)
		}
		if after := fmt.Sprint(c.Map().Partitions); after != before {
			t.Errorf("the partition has changed from %s to %s", before, after)
		}
	})
}

func TestCopyPartitionsMovesTheTombstones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := newCluster(t, 4, boltstorage.KeepTombstones)
		tombstone := clusterkit.Item{Key: "gone", Version: clusterkit.Version{Counter: 1}, Deleted: true}
		for _, n := range nodes {
			for _, p := range c.Map().Partitions {
				must(t, n.store.Storage().Store(t.Context(), p.ID, []clusterkit.Item{tombstone}))
			}
		}
		c.Add("node-4")
		c.WaitReady()
		c.WaitHealthy()
		for id, n := range nodes {
			for _, p := range c.Map().Partitions {
				_, isMember := p.MemberOf(id)
				c.Eventually(fmt.Sprintf("%s to have the tombstone of %s: %v", id, p.ID, isMember), func() bool {
					found := false
					must(t, n.store.Storage().Read(t.Context(), p.ID, "", 1, func(item clusterkit.Item) bool {
						found = item.Deleted
						return false
					}))
					return found == isMember
				})
			}
		}
	})
}
