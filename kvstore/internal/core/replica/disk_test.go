package replica_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/engine/wal"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Disk is the file system of a node. It can run out of space, and fail under
// the node's log.
type Disk struct {
	durable.FS

	mu    sync.Mutex
	fault map[string]error // by operation, "write" or "sync"
	left  uint64           // free bytes to report at most, unless 0
}

func (d *Disk) Fail(op string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = map[string]error{op: err}
}

func (d *Disk) SetFull(full bool) {
	if full {
		d.SetFree(1 << 20)
	} else {
		d.SetFree(0)
	}
}

// SetFree makes the disk report this many free bytes. With 0 it reports the real
// number.
func (d *Disk) SetFree(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left = bytes
}

func (d *Disk) check(op string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault[op]
}

// broken returns the error with which the disk currently fails.
func (d *Disk) broken() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, err := range d.fault {
		return err
	}
	return nil
}

func (d *Disk) Free(dir string) (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		return d.left, nil
	}
	return d.FS.Free(dir)
}

func (d *Disk) Open(name string, create bool) (durable.File, error) {
	f, err := d.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return &diskFile{f, d}, nil
}

type diskFile struct {
	durable.File
	disk *Disk
}

func (f *diskFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.disk.check("write"); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f *diskFile) Sync() error {
	if err := f.disk.check("sync"); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *diskFile) WriteSync(p []byte, off int64) error {
	if err := errors.Join(f.disk.check("write"), f.disk.check("sync")); err != nil {
		return err
	}
	return f.File.WriteSync(p, off)
}

// When the disk of a primary fails, its node stops and reports the reason.
// Pending writes have an unknown outcome, and the other nodes continue.
func TestFailedDiskStopsTheNode(t *testing.T) {
	short.Skip(t)
	for op, cause := range map[string]error{"write": syscall.ENOSPC, "sync": syscall.EIO} {
		t.Run(op+" "+cause.Error(), func(t *testing.T) {
			c := NewControl(1, "a", "b", "c")
			nodes := Start(t, c, "a", "b", "c")
			a := nodes["a"]
			a.Set("key", "old")
			a.Disk.Fail(op, cause)

			_, err := a.Router.Set(t.Context(), keyed{Key: []byte("key")}, []byte("new"))
			if !errors.Is(err, api.ErrOutcomeUnknown) || !strings.Contains(err.Error(), "the primary of partition-0 changed") {
				t.Errorf("the write was answered with %v, want that its outcome is unknown because the role has ended", err)
			}
			select {
			case <-a.Core.Engine.Failed():
			case <-time.After(Timeout):
				t.Fatal("the node goes on")
			}
			why := a.Core.Engine.Failure()
			if !errors.Is(why, wal.ErrFailed) || !errors.Is(why, cause) || !strings.Contains(why.Error(), ".wal") {
				t.Errorf("the last word is %v, want the file and the cause", why)
			}
			_, err = a.Router.Set(t.Context(), keyed{Key: []byte("key")}, []byte("newer"))
			if e := (*api.Error)(nil); !errors.As(err, &e) || e.Code != api.CodeUnavailable {
				t.Errorf("a write after the failure: %v, want unavailable", err)
			}
			c.Depose("a")
			nodes["b"].Set("other", "value")
			if got, err := nodes["b"].Request(t.Context(), http.MethodGet, "key", ""); err != nil || got != "old" && got != "new" {
				t.Errorf("the key is %q, %v", got, err)
			}
		})
	}
}

// leavesWhenFull writes through the primary until the replica whose disk is full
// has left the in-sync set. No write fails for that reason.
func leavesWhenFull(t *testing.T, c *Control, primary *Node) {
	t.Helper()
	Eventually(t, "the replica has left the in-sync set", func() bool {
		_, err := primary.Router.Set(Context(t), keyed{Key: []byte("filler")}, []byte("value"))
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
	short.Skip(t)
	c := NewControl(1, "a", "b", "c")
	nodes := Start(t, c, "a", "b", "c")
	a := nodes["a"]
	a.Set("key", "value")
	a.Disk.SetFull(true)
	Eventually(t, "writes are refused", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		_, err := a.Router.Set(ctx, keyed{Key: []byte("key")}, []byte("value"))
		if err != nil && !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("a write while the disk is full: %v", err)
		}
		return err != nil && strings.Contains(err.Error(), "disk")
	})
	nodes["b"].Want("key", "value")
	c.Elect(t, "b")
	nodes["b"].Set("key", "meanwhile")
	a.Disk.SetFull(false)
	c.Elect(t, "a")
	Eventually(t, "writes are taken again", func() bool {
		_, err := a.Request(t.Context(), http.MethodPut, "key", "after")
		return err == nil
	})
	nodes["c"].Want("key", "after")
	if err := a.Core.Engine.Failure(); err != nil {
		t.Errorf("the node has failed: %v", err)
	}
}

// A replica without disk space leaves the in-sync set. It returns when there is
// space again.
func TestReplicaWithAFullDisk(t *testing.T) {
	short.Skip(t)
	c := NewControl(1, "a", "b", "c")
	nodes := Start(t, c, "a", "b", "c")
	nodes["a"].Set("key", "1")
	nodes["b"].Disk.SetFull(true)
	leavesWhenFull(t, c, nodes["a"])
	nodes["a"].Set("key", "2")
	nodes["b"].Disk.SetFull(false)
	c.WaitInSync(t, 3)
	c.Elect(t, "b")
	nodes["b"].Want("key", "2")
}

// Eventually polls a condition that another goroutine will make true.
func Eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(Timeout)
	poll := time.NewTicker(10 * time.Millisecond)
	defer poll.Stop()
	for !condition() {
		select {
		case <-poll.C:
		case <-deadline:
			t.Fatalf("never: %s", what)
		}
	}
}
