package replica_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/disk/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// stored is the number of values that fill writes.
const stored = 500

// secondEpoch returns a control plane with one partition, and a process for
// each node that has not been started. The epoch is the one after the epoch in
// which fill has written.
func secondEpoch(t testing.TB, ids ...string) (*control, map[string]*process) {
	t.Helper()
	c := newControl(1, ids...)
	c.updatePartitions(func(p *clusterkit.Partition) bool {
		p.Epoch = 2
		return true
	})
	nodes := map[string]*process{}
	for _, id := range ids {
		nodes[id] = newProcess(t, c, id)
	}
	return c, nodes
}

// fill writes a partition to the disk of a node. Everything is committed, and
// the log is empty.
func fill(t *testing.T, p *process) {
	t.Helper()
	fillBut(t, p, "")
}

// fillBut is like fill, but one key has another value.
func fillBut(t *testing.T, p *process, key string) {
	t.Helper()
	fillWith(t, p, stored, func(i int) []byte {
		if fmt.Sprint("old ", i) == key {
			return []byte("other")
		}
		return fmt.Append(nil, i)
	})
}

// fillWith is like fill, with n values.
func fillWith(t testing.TB, p *process, n int, value func(i int) []byte) {
	t.Helper()
	store, err := storage.Open(storage.Options{Dir: filepath.Join(p.dir, "data"), StoreID: "disk-" + p.id})
	if err != nil {
		t.Fatal(err)
	}
	batch := storage.Batch{Through: partition.Position{Epoch: 1, LSN: uint64(n)}}
	for i := range n {
		set := effect.Effect{Kind: effect.Set, Key: command.UserKey(fmt.Append(nil, "old ", i)), Value: value(i)}
		batch.Writes = append(batch.Writes, storage.Write{Op: set, Epoch: 1, LSN: uint64(i) + 1})
	}
	if err := store.Apply([]storage.Batch{batch}); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	log, _, err := wal.Open(wal.Options{Dir: filepath.Join(p.dir, "log")})
	if err != nil {
		t.Fatal(err)
	}
	err = log.Append([]wal.Record{
		wal.ResetRecord(0, partition.Position{Epoch: 1, LSN: uint64(n)}),
		wal.StateRecord(0, partition.State{Promise: 1, Incarnation: 1}.Encode()),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
}

// withoutLog returns a cluster in which a and b are in sync. The disk of c is
// empty, and the logs of a and b no longer contain the writes that c lacks.
func withoutLog(t *testing.T) (*control, map[string]*process) {
	t.Helper()
	return withoutLogOf(t, stored, func(i int) []byte { return fmt.Append(nil, i) })
}

func withoutLogOf(t testing.TB, n int, value func(i int) []byte) (*control, map[string]*process) {
	t.Helper()
	c, nodes := secondEpoch(t, "a", "b", "c")
	c.updatePartitions(func(p *clusterkit.Partition) bool {
		p.InSync = []clusterkit.Member{memberOn("a", 1), memberOn("b", 1)}
		return true
	})
	fillWith(t, nodes["a"], n, value)
	fillWith(t, nodes["b"], n, value)
	return c, nodes
}

func wantStored(t *testing.T, p *process) {
	t.Helper()
	for i := range stored {
		p.want(fmt.Sprint("old ", i), fmt.Sprint(i))
	}
}

// wantKept makes a node the primary and checks the stored values, and the later
// writes "new" and "newer". Then it checks the stored values again after a
// crash.
func wantKept(t *testing.T, c *control, p *process) {
	t.Helper()
	c.elect(t, p.id)
	wantStored(t, p)
	p.want("new", "1")
	p.want("newer", "2")
	p.kill()
	p.start()
	c.elect(t, p.id)
	wantStored(t, p)
}
