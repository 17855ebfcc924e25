package replica_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// When the disk of a primary fails, its node stops and reports the reason.
// Pending writes have an unknown outcome, and the other nodes continue.
func TestFailedDiskStopsTheNode(t *testing.T) {
	for op, cause := range map[string]error{"write": syscall.ENOSPC, "sync": syscall.EIO} {
		t.Run(op+" "+cause.Error(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := storetest.NewControl(t, 1, "a", "b", "c")
				nodes := storetest.Start(t, c, "a", "b", "c")
				a := nodes["a"]
				a.Set("key", "old")
				if op == "write" {
					a.Disk.FailWrites(cause)
				} else {
					a.Disk.FailSyncs(cause)
				}

				_, err := storetest.Set(t.Context(), a.Batches, []byte("key"), []byte("new"))
				if !errors.Is(err, api.ErrOutcomeUnknown) || !strings.Contains(err.Error(), "the primary of partition-0 changed") {
					t.Errorf("the write was answered with %v, want that its outcome is unknown because the role has ended", err)
				}
				select {
				case <-a.Core.Engine.Failed():
				case <-time.After(await.Timeout):
					t.Fatal("the node goes on")
				}
				why := a.Core.Engine.Failure()
				if !errors.Is(why, wal.ErrFailed) || !errors.Is(why, cause) || !strings.Contains(why.Error(), ".wal") {
					t.Errorf("the last word is %v, want the file and the cause", why)
				}
				_, err = storetest.Set(t.Context(), a.Batches, []byte("key"), []byte("newer"))
				if e := (*api.Error)(nil); !errors.As(err, &e) || e.Code != api.CodeUnavailable {
					t.Errorf("a write after the failure: %v, want unavailable", err)
				}
				c.Depose("a")
				nodes["b"].Set("other", "value")
				if got, err := nodes["b"].Request(t.Context(), http.MethodGet, "key", ""); err != nil || got != "old" && got != "new" {
					t.Errorf("the key is %q, %v", got, err)
				}
			})
		})
	}
}

// almostNothing is the free space of a full disk.
const almostNothing = 1 << 20

// leavesWhenFull writes through the primary until the replica whose disk is full
// has left the in-sync set. No write fails for that reason.
func leavesWhenFull(t *testing.T, c *storetest.Control, primary *storetest.Node) {
	t.Helper()
	await.True(t, "the replica has left the in-sync set", func() bool {
		_, err := storetest.Set(storetest.Context(t), primary.Batches, []byte("filler"), []byte("value"))
		if err != nil && !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("a write while a replica's disk is full: %v", err)
		}
		m, _ := c.Current()
		return len(m.Partitions[0].InSync) == 2
	})
}

// A primary without disk space refuses writes and serves reads, until there is
// space again. Another node can replace it.
func TestPrimaryWithAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		a := nodes["a"]
		a.Set("key", "value")
		a.Disk.SetFree(almostNothing)
		await.True(t, "writes are refused", func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			_, err := storetest.Set(ctx, a.Batches, []byte("key"), []byte("value"))
			if err != nil && !errors.Is(err, api.ErrUnavailable) {
				t.Errorf("a write while the disk is full: %v", err)
			}
			return err != nil && strings.Contains(err.Error(), "disk")
		})
		nodes["b"].Want("key", "value")
		c.Elect(t, "b")
		nodes["b"].Set("key", "meanwhile")
		a.Disk.SetFree(0)
		c.Elect(t, "a")
		await.True(t, "writes are taken again", func() bool {
			_, err := a.Request(t.Context(), http.MethodPut, "key", "after")
			return err == nil
		})
		nodes["c"].Want("key", "after")
		if err := a.Core.Engine.Failure(); err != nil {
			t.Errorf("the node has failed: %v", err)
		}
	})
}

// A replica without disk space leaves the in-sync set. It returns when there is
// space again.
func TestReplicaWithAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["a"].Set("key", "1")
		nodes["b"].Disk.SetFree(almostNothing)
		leavesWhenFull(t, c, nodes["a"])
		nodes["a"].Set("key", "2")
		nodes["b"].Disk.SetFree(0)
		c.WaitInSync(t, 3)
		c.Elect(t, "b")
		nodes["b"].Want("key", "2")
	})
}
