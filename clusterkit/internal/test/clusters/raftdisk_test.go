package clusters_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// entryKey is the key of a log entry in the database.
func entryKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// changeEntry changes one bit of the second log entry.
func changeEntry(tx *bbolt.Tx) error {
	entry := bytes.Clone(tx.Bucket([]byte("logs")).Get(entryKey(2)))
	entry[len(entry)/2] ^= 1
	return tx.Bucket([]byte("logs")).Put(entryKey(2), entry)
}

func TestALeaderWhoseDiskHangsIsReplaced(t *testing.T) {
	need.Time(t)
	t.Parallel()
	c := newManagedCluster(t, fewPartitions())
	hung := c.Leader()
	ck := c.Node(hung)
	release := sync.OnceFunc(hangDisk(t, ck))
	defer release()
	waitServedWithout(c, hung)
	if ck.HoldsLease() {
		t.Errorf("%s holds its lease although others took over", hung)
	}
	release()
	c.Eventually("old leader to step down", func() bool { return raftOf(ck).State() == raft.Follower })
	c.Eventually("return of the old leader", ck.HoldsLease)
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
			inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
				c.Stop("node-1")
				path := filepath.Join(c.Dir("node-1"), "raft", "raft.db")
				db, err := bbolt.Open(path, 0o600, nil)
				if err == nil {
					err = errors.Join(db.Update(damage), db.Close())
				}
				if err != nil {
					t.Fatal(err)
				}
				if err := c.TryRestart("node-1"); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "empty directory") {
					t.Errorf("the node starts with %v", err)
				}
			})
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
			inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
				for _, id := range order {
					c.Stop(id)
				}
				ck := c.Restart("node-1")
				if err := raftDB(ck).Update(changeEntry); err != nil {
					t.Fatal(err)
				}
				restart(c, "node-2", "node-3")
				c.Eventually("end of the damaged node", func() bool { return errors.Is(ck.Err(), clusterkit.ErrDataDir) })
				c.WaitReady("node-2", "node-3")
				c.Stop("node-1")
			})
		})
	}
}
