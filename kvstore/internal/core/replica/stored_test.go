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

// Filled is the number of values that fill writes.
const Filled = 500

// SecondEpoch returns a control plane with one partition, and a process for
// each node that has not been started. The epoch is the one after the epoch in
// which fill has written.
func SecondEpoch(t testing.TB, ids ...string) (*Control, map[string]*Node) {
	t.Helper()
	c := NewControl(1, ids...)
	c.UpdatePartitions(func(p *clusterkit.Partition) bool {
		p.Epoch = 2
		return true
	})
	nodes := map[string]*Node{}
	for _, id := range ids {
		nodes[id] = NewNode(t, c, id)
	}
	return c, nodes
}

// Fill writes a partition to the disk of a node. Everything is committed, and
// the log is empty.
func Fill(t *testing.T, p *Node) {
	t.Helper()
	FillBut(t, p, "")
}

// FillBut is like fill, but one key has another value.
func FillBut(t *testing.T, p *Node, key string) {
	t.Helper()
	FillWith(t, p, Filled, func(i int) []byte {
		if fmt.Sprint("old ", i) == key {
			return []byte("other")
		}
		return fmt.Append(nil, i)
	})
}

// FillWith is like fill, with n values.
func FillWith(t testing.TB, p *Node, n int, value func(i int) []byte) {
	t.Helper()
	store, err := storage.Open(storage.Options{Dir: filepath.Join(p.Dir, "data"), StoreID: "disk-" + p.ID})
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
	log, _, err := wal.Open(wal.Options{Dir: filepath.Join(p.Dir, "log")})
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
func withoutLog(t *testing.T) (*Control, map[string]*Node) {
	t.Helper()
	return withoutLogOf(t, Filled, func(i int) []byte { return fmt.Append(nil, i) })
}

func withoutLogOf(t testing.TB, n int, value func(i int) []byte) (*Control, map[string]*Node) {
	t.Helper()
	c, nodes := SecondEpoch(t, "a", "b", "c")
	c.UpdatePartitions(func(p *clusterkit.Partition) bool {
		p.InSync = []clusterkit.Member{MemberOn("a", 1), MemberOn("b", 1)}
		return true
	})
	FillWith(t, nodes["a"], n, value)
	FillWith(t, nodes["b"], n, value)
	return c, nodes
}

func WantFilled(t *testing.T, p *Node) {
	t.Helper()
	for i := range Filled {
		p.Want(fmt.Sprint("old ", i), fmt.Sprint(i))
	}
}

// wantKept makes a node the primary and checks the stored values, and the later
// writes "new" and "newer". Then it checks the stored values again after a
// crash.
func wantKept(t *testing.T, c *Control, p *Node) {
	t.Helper()
	c.Elect(t, p.ID)
	WantFilled(t, p)
	p.Want("new", "1")
	p.Want("newer", "2")
	p.Kill()
	p.Start()
	c.Elect(t, p.ID)
	WantFilled(t, p)
}
