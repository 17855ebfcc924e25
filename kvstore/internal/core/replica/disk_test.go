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

// disk is the file system of a node. It can run out of space, and fail under
// the node's log.
type disk struct {
	durable.FS

	mu    sync.Mutex
	fault map[string]error // by operation, "write" or "sync"
	left  uint64           // free bytes to report at most, unless 0
}

func (d *disk) fail(op string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = map[string]error{op: err}
}

func (d *disk) setFull(full bool) {
	if full {
		d.leave(1 << 20)
	} else {
		d.leave(0)
	}
}

// leave makes the disk report this many free bytes. With 0 it reports the real
// number.
func (d *disk) leave(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.left = bytes
}

func (d *disk) check(op string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fault[op]
}

// broken returns the error with which the disk currently fails.
func (d *disk) broken() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, err := range d.fault {
		return err
	}
	return nil
}

func (d *disk) Free(dir string) (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.left > 0 {
		return d.left, nil
	}
	return d.FS.Free(dir)
}

func (d *disk) Open(name string, create bool) (durable.File, error) {
	f, err := d.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return &diskFile{f, d}, nil
}

type diskFile struct {
	durable.File
	disk *disk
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
			c := newControl(1, "a", "b", "c")
			nodes := startAll(t, c, "a", "b", "c")
			a := nodes["a"]
			a.set("key", "old")
			a.disk.fail(op, cause)

			_, err := a.router.Set(t.Context(), keyed{Key: []byte("key")}, []byte("new"))
			if !errors.Is(err, api.ErrOutcomeUnknown) || !strings.Contains(err.Error(), "the primary of partition-0 changed") {
				t.Errorf("the write was answered with %v, want that its outcome is unknown because the role has ended", err)
			}
			select {
			case <-a.node.Engine.Failed():
			case <-time.After(testTimeout):
				t.Fatal("the node goes on")
			}
			why := a.node.Engine.Failure()
			if !errors.Is(why, wal.ErrFailed) || !errors.Is(why, cause) || !strings.Contains(why.Error(), ".wal") {
				t.Errorf("the last word is %v, want the file and the cause", why)
			}
			_, err = a.router.Set(t.Context(), keyed{Key: []byte("key")}, []byte("newer"))
			if e := (*api.Error)(nil); !errors.As(err, &e) || e.Code != api.CodeUnavailable {
				t.Errorf("a write after the failure: %v, want unavailable", err)
			}
			c.depose("a")
			nodes["b"].set("other", "value")
			if got, err := nodes["b"].request(t.Context(), http.MethodGet, "key", ""); err != nil || got != "old" && got != "new" {
				t.Errorf("the key is %q, %v", got, err)
			}
		})
	}
}

// leavesWhenFull writes through the primary until the replica whose disk is full
// has left the in-sync set. No write fails for that reason.
func leavesWhenFull(t *testing.T, c *control, primary *process) {
	t.Helper()
	eventually(t, "the replica has left the in-sync set", func() bool {
		_, err := primary.router.Set(within(t), keyed{Key: []byte("filler")}, []byte("value"))
		if err != nil && !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("a write while a replica's disk is full: %v", err)
		}
		m, _ := c.current()
		return len(m.Partitions[0].InSync) == 2
	})
}

// A primary without disk space refuses writes and serves reads, until there is
// space again. Another node can replace it.
func TestPrimaryWithAFullDisk(t *testing.T) {
	short.Skip(t)
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	a := nodes["a"]
	a.set("key", "value")
	a.disk.setFull(true)
	eventually(t, "writes are refused", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		_, err := a.router.Set(ctx, keyed{Key: []byte("key")}, []byte("value"))
		if err != nil && !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("a write while the disk is full: %v", err)
		}
		return err != nil && strings.Contains(err.Error(), "disk")
	})
	nodes["b"].want("key", "value")
	c.elect(t, "b")
	nodes["b"].set("key", "meanwhile")
	a.disk.setFull(false)
	c.elect(t, "a")
	eventually(t, "writes are taken again", func() bool {
		_, err := a.request(t.Context(), http.MethodPut, "key", "after")
		return err == nil
	})
	nodes["c"].want("key", "after")
	if err := a.node.Engine.Failure(); err != nil {
		t.Errorf("the node has failed: %v", err)
	}
}

// A replica without disk space leaves the in-sync set. It returns when there is
// space again.
func TestReplicaWithAFullDisk(t *testing.T) {
	short.Skip(t)
	c := newControl(1, "a", "b", "c")
	nodes := startAll(t, c, "a", "b", "c")
	nodes["a"].set("key", "1")
	nodes["b"].disk.setFull(true)
	leavesWhenFull(t, c, nodes["a"])
	nodes["a"].set("key", "2")
	nodes["b"].disk.setFull(false)
	c.waitInSync(t, 3)
	c.elect(t, "b")
	nodes["b"].want("key", "2")
}

// eventually polls a condition that another goroutine will make true.
func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	deadline := time.After(testTimeout)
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
