package clusterkit

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// wantRefusedStart fails the test unless the node refuses to start, and names the file.
func wantRefusedStart(t *testing.T, c *testCluster, id, file string) {
	t.Helper()
	ck, err := NewClusterKit(c.options(id))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ck.Stop() }() // it repeats the error of Start
	if err := ck.Start(); !errors.Is(err, ErrDataDir) || !strings.Contains(err.Error(), file) {
		t.Errorf("the node starts with %v", err)
	}
}

// The snapshot alone lacks the later changes of the map, and the vote.
func TestASnapshotDoesNotReplaceALostRaftLog(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	c.ready("node-1")
	if err := c.nodes["node-1"].addressBook.Raft.Load().Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	c.stop("node-1")
	path := filepath.Join(c.dir, "node-1", "raft", "raft.db")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	wantRefusedStart(t, c, "node-1", path) // it leaves an empty database
	wantRefusedStart(t, c, "node-1", path)
}

func TestDamagedPagesOfTheRaftLogCrashNoProgram(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	c.stop("node-1")
	path := filepath.Join(c.dir, "node-1", "raft", "raft.db")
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
}
