package clusterkit

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// raftDB returns the database of a node that runs.
func raftDB(ck *ClusterKit) *bbolt.DB {
	bolt := reflect.ValueOf(ck.store).Elem().FieldByName("bolt")
	return (*bbolt.DB)(bolt.Elem().FieldByName("conn").UnsafePointer())
}

// entryKey is the key of a log entry in the database.
func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// changeEntry changes one bit of the second log entry.
func changeEntry(tx *bbolt.Tx) error {
	entry := bytes.Clone(tx.Bucket([]byte("logs")).Get(entryKey(2)))
	entry[len(entry)/2] ^= 1
	return tx.Bucket([]byte("logs")).Put(entryKey(2), entry)
}

// hangDisk blocks every write of the node's Raft log until the returned
// function is called.
func hangDisk(t *testing.T, ck *ClusterKit) (release func()) {
	t.Helper()
	tx, err := raftDB(ck).Begin(true)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := tx.Rollback(); err != nil {
			t.Error(err)
		}
	}
}

func TestALeaderWhoseDiskHangsIsReplaced(t *testing.T) {
	short.Skip(t)
	c := startThree(t, managed)
	hung := c.leader()
	ck := c.nodes[hung]
	release := hangDisk(t, ck)
	defer func() { release() }()
	delete(c.nodes, hung)
	c.leader()
	c.servedWithout(hung)
	if ck.HoldsLease() {
		t.Errorf("%s holds its lease although others took over", hung)
	}
	release()
	release = func() {}
	c.nodes[hung] = ck
	c.eventually("old leader to step down", func() bool { return ck.addressBook.Raft.Load().State() == raft.Follower })
	c.eventually("return of the old leader", ck.HoldsLease)
}

func TestShutdownDoesNotWaitForADiskThatHangs(t *testing.T) {
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	c.ready("node-1")
	ck := c.nodes["node-1"]
	release := hangDisk(t, ck)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	err := ck.Shutdown(ctx)
	if !errors.Is(err, ErrDataDir) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("shut down with a disk that hangs: %v", err)
	}
	if dir, err := datadir.Open(ck.opts.DataDir, "node-1"); err == nil {
		t.Errorf("the directory was released although it is being written to: %v", dir.Close())
	}
	release()
	c.eventually("release of the directory", func() bool {
		dir, err := datadir.Open(ck.opts.DataDir, "node-1")
		return err == nil && dir.Close() == nil
	})
}

func TestADamagedRaftLogIsRefused(t *testing.T) {
	for name, damage := range map[string]func(tx *bbolt.Tx) error{
		"changed entry": changeEntry,
		"missing entry": func(tx *bbolt.Tx) error { return tx.Bucket([]byte("logs")).Delete(entryKey(2)) },
		"changed term": func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte("conf")).Put([]byte("CurrentTerm"), entryKey(9))
		},
		"missing term": func(tx *bbolt.Tx) error { return tx.Bucket([]byte("conf")).Delete([]byte("CurrentTerm")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTestCluster(t, Config{})
			c.start(nil, "node-1")
			c.stop("node-1")
			path := filepath.Join(c.dir, "node-1", "raft", "raft.db")
			db, err := bbolt.Open(path, 0o600, nil)
			if err == nil {
				err = errors.Join(db.Update(damage), db.Close())
			}
			if err != nil {
				t.Fatal(err)
			}
			ck, err := NewClusterKit(c.options("node-1"))
			if err != nil {
				t.Fatal(err)
			}
			if err := ck.Start(); !errors.Is(err, ErrDataDir) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "empty directory") {
				t.Errorf("the node starts with %v", err)
			}
		})
	}
}

// TestANodeEndsWhenItFindsDamageLater changes an entry after the node has
// verified its log. The node has no majority yet, so it has not applied the
// entry.
func TestANodeEndsWhenItFindsDamageLater(t *testing.T) {
	for name, order := range map[string][]string{
		"behind the others": {"node-1", "node-2", "node-3"},
		// This node is then the only one that can be elected.
		"with the longest log": {"node-3", "node-2", "node-1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startThree(t, managed)
			for _, id := range order {
				c.stop(id)
			}
			c.start(nil, "node-1")
			ck := c.nodes["node-1"]
			if err := raftDB(ck).Update(changeEntry); err != nil {
				t.Fatal(err)
			}
			c.start(nil, "node-2", "node-3")
			c.eventually("end of the damaged node", func() bool { return errors.Is(ck.Err(), ErrDataDir) })
			c.ready("node-2", "node-3")
			c.stop("node-1")
		})
	}
}
