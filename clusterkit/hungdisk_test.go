package clusterkit

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
)

// raftDB returns the database of a node that runs.
func raftDB(ck *ClusterKit) *bbolt.DB {
	bolt := reflect.ValueOf(ck.store).Elem().FieldByName("bolt")
	return (*bbolt.DB)(bolt.Elem().FieldByName("conn").UnsafePointer())
}

// hangDisk blocks every write to the disk of the node's Raft log until the returned
// function is called. The writer waits for a mutex, so the test needs real time.
func hangDisk(t *testing.T, ck *ClusterKit) (release func()) {
	t.Helper()
	writes := reflect.ValueOf(ck.store).Elem().FieldByName("guard").Elem().FieldByName("mu")
	mu := (*sync.Mutex)(writes.Addr().UnsafePointer())
	mu.Lock()
	return mu.Unlock
}

func TestShutdownDoesNotWaitForADiskThatHangs(t *testing.T) {
	t.Parallel()
	ck := startReady(t, aloneOptions(t))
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
	await.True(t, "release of the directory", func() bool {
		dir, err := datadir.Open(ck.opts.DataDir, "node-1")
		return err == nil && dir.Close() == nil
	})
}
