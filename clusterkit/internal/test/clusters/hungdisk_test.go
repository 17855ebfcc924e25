package clusters_test

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// raftDB returns the database of a node that runs.
func raftDB(ck *clusterkit.ClusterKit) *bbolt.DB {
	bolt := reflect.ValueOf(inside(ck).RaftStore).Elem().FieldByName("bolt")
	return (*bbolt.DB)(bolt.Elem().FieldByName("conn").UnsafePointer())
}

// hangDisk blocks every write to the disk of the node's Raft log until the returned
// function is called. The writer waits for a mutex, so the test needs real time.
func hangDisk(t *testing.T, ck *clusterkit.ClusterKit) (release func()) {
	t.Helper()
	writes := reflect.ValueOf(inside(ck).RaftStore).Elem().FieldByName("guard").Elem().FieldByName("mu")
	mu := (*sync.Mutex)(writes.Addr().UnsafePointer())
	mu.Lock()
	return mu.Unlock
}

func TestShutdownDoesNotWaitForADiskThatHangs(t *testing.T) {
	t.Parallel()
	o := clusterkit.Options{
		NodeID: "node-1", HTTPAddr: "node-1:8080", RaftAddr: "node-1:9001", Bootstrap: true, DataDir: testdisk.TempDir(t),
		Logger: slog.New(slog.NewTextHandler(t.Output(), nil)), Network: memnet.ForTest(t).Attach("node-1"),
	}
	ck, err := clusterkit.NewClusterKit(o)
	succeeds(t, err)
	succeeds(t, ck.Start())
	release := hangDisk(t, ck)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	err = ck.Shutdown(ctx)
	if !errors.Is(err, clusterkit.ErrDataDir) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("shut down with a disk that hangs: %v", err)
	}
	if dir, err := datadir.Open(o.DataDir, "node-1"); err == nil {
		t.Errorf("the directory was released although it is being written to: %v", dir.Close())
	}
	release()
	await.True(t, "release of the directory", func() bool {
		dir, err := datadir.Open(o.DataDir, "node-1")
		return err == nil && dir.Close() == nil
	})
}
