package clusters_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// wantRefusedStart fails the test unless the node refuses to start, and names the file.
func wantRefusedStart(t *testing.T, c *clustertest.Cluster, id, file string) {
	t.Helper()
	if err := c.TryRestart(id); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), file) {
		t.Errorf("the node starts with %v", err)
	}
}

func TestALostRaftLogIsNotStartedAnew(t *testing.T) {
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		c.Stop("node-1")
		if err := os.RemoveAll(filepath.Join(c.Dir("node-1"), "raft")); err != nil {
			t.Fatal(err)
		}
		if err := c.TryRestart("node-1"); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), "lost its Raft log") {
			t.Errorf("got %v", err)
		}
	})
}

// The snapshot alone lacks the later changes of the map, and the vote.
func TestASnapshotDoesNotReplaceALostRaftLog(t *testing.T) {
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		if err := raftOf(c.Node("node-1")).Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		c.Stop("node-1")
		path := filepath.Join(c.Dir("node-1"), "raft", "raft.db")
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		wantRefusedStart(t, c, "node-1", path) // it leaves an empty database
		wantRefusedStart(t, c, "node-1", path)
	})
}

func TestDamagedPagesOfTheRaftLogCrashNoProgram(t *testing.T) {
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		c.Stop("node-1")
		path := filepath.Join(c.Dir("node-1"), "raft", "raft.db")
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		random := rand.NewChaCha8([32]byte{})
		for _, damage := range []func(pages []byte){
			func(pages []byte) { clear(pages) },
			func(pages []byte) { _, _ = random.Read(pages) },
		} {
			damage(content[2*os.Getpagesize():]) // after the two pages of bbolt's header
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
			wantRefusedStart(t, c, "node-1", path)
		}
	})
}
