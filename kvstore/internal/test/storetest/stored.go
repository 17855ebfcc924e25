package storetest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
)

// Filled is the number of values that Fill writes.
const Filled = 500

// SecondEpoch returns a control plane with one partition, and a Node for
// each ID that has not been started. The epoch is the one after the epoch in
// which Fill has written.
func SecondEpoch(t testing.TB, ids ...string) (*Control, map[string]*Node) {
	t.Helper()
	c := NewControl(t, 1, ids...)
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

// FillBut is like Fill, but one key has another value.
func FillBut(t *testing.T, p *Node, key string) {
	t.Helper()
	FillWith(t, p, Filled, func(i int) []byte {
		if fmt.Sprint("old ", i) == key {
			return []byte("other")
		}
		return fmt.Append(nil, i)
	})
}

// FillWith is like Fill, with n values.
func FillWith(t testing.TB, p *Node, n int, value func(i int) []byte) {
	t.Helper()
	store, err := storage.Open(StorageOptions(p.Dir, p.ID))
	if err != nil {
		t.Fatal(err)
	}
	const batchWrites = 5000 // twice as many would barely fit into one transaction
	var batch storage.Batch
	for i := range n {
		set := effect.Effect{Kind: effect.Set, Key: command.UserKey(fmt.Append(nil, "old ", i)), Value: value(i)}
		batch.Through = partition.Position{Epoch: 1, LSN: uint64(i) + 1}
		batch.Writes = append(batch.Writes, storage.Write{Effect: set, Epoch: 1, LSN: batch.Through.LSN})
		if len(batch.Writes) < batchWrites && i < n-1 {
			continue
		}
		if err := store.Apply([]storage.Batch{batch}); err != nil {
			t.Fatal(err)
		}
		batch.Writes = nil
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	p.AppendToLog(
		wal.ResetRecord(0, partition.Position{Epoch: 1, LSN: uint64(n)}),
		wal.StateRecord(0, partition.State{Promise: 1, Incarnation: 1}.Encode()),
	)
}

// StorageOptions returns the options to open the storage in the directory of a node that is down.
func StorageOptions(dir, id string) storage.Options {
	return storage.Options{Dir: replica.DataDir(dir), StoreID: "disk-" + id, MemTableBytes: smallMemTable, Stripes: 2}
}

// AppendToLog adds a few records to the log of a node that is down.
func (p *Node) AppendToLog(records ...wal.Record) {
	p.T.Helper()
	log, _, err := wal.Open(wal.Options{Dir: filepath.Join(p.Dir, "log"), SegmentBytes: 64 << 10})
	if err != nil {
		p.T.Fatal(err)
	}
	if err := errors.Join(log.Append(records), log.Close()); err != nil {
		p.T.Fatal(err)
	}
}

// WantFilled fails the test unless the node returns all values that Fill has written.
func WantFilled(t *testing.T, p *Node) {
	t.Helper()
	WantFilledWith(t, p, Filled, func(i int) []byte { return fmt.Append(nil, i) })
}

// WantFilledWith is like WantFilled, for the values of FillWith.
func WantFilledWith(t *testing.T, p *Node, n int, value func(i int) []byte) {
	t.Helper()
	for i := range n {
		key := fmt.Append(nil, "old ", i)
		got, err := p.Execute(api.Command{Op: api.OpGet, Key: key})
		if err != nil || !bytes.Equal(got.Value, value(i)) {
			t.Fatalf("get %s through %s: %.30q, %v, want %.30q", key, p.ID, got.Value, err, value(i))
		}
	}
}

// numbers returns consecutive 64-bit numbers in their encoding on disk.
func numbers(all ...uint64) (b []byte) {
	for _, n := range all {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// FilledHeader returns the start of the value header that Fill writes for "old i", after its format.
func FilledHeader(i int) []byte { return numbers(1, uint64(i)+1) }

// These are bytes that Fill writes to the disk, for [Node.Damage].
var (
	// FilledValue is part of the value header of "old 250".
	FilledValue = FilledHeader(250)
	// FilledCheckpoint is part of the checkpoint.
	FilledCheckpoint = numbers(1, Filled, Filled)
)

// Damage changes these bytes in the tables of a node.
func (p *Node) Damage(what []byte) {
	p.T.Helper()
	p.Flip("*.sst", what, len(what)-1, 0x40)
}

// Flip inverts bits in the files of the storage that match a pattern, at an offset from each
// occurrence of some bytes. The node may be running.
func (p *Node) Flip(pattern string, anchor []byte, offset int, bits byte) {
	p.T.Helper()
	files, err := filepath.Glob(filepath.Join(p.Dir, "data", pattern))
	if err != nil {
		p.T.Fatal(err)
	}
	found := false
	for _, name := range files {
		content, err := os.ReadFile(name)
		if err != nil {
			p.T.Fatal(err)
		}
		for at := range content {
			if bytes.HasPrefix(content[at:], anchor) {
				p.writeByte(name, at+offset, content[at+offset]^bits)
				found = true
			}
		}
	}
	if !found {
		p.T.Fatalf("%x is in none of %d files", anchor, len(files))
	}
}

func (p *Node) writeByte(name string, offset int, b byte) {
	p.T.Helper()
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		p.T.Fatal(err)
	}
	_, err = file.WriteAt([]byte{b}, int64(offset))
	if err := errors.Join(err, file.Close()); err != nil {
		p.T.Fatal(err)
	}
}

// Replicated returns a cluster of three nodes that all have a partition on
// disk. Everything is committed, and the logs are empty. Node a is the primary.
func Replicated(t *testing.T) (*Control, map[string]*Node) {
	t.Helper()
	c, nodes := SecondEpoch(t, "a", "b", "c")
	for _, p := range nodes {
		Fill(t, p)
	}
	return c, nodes
}
