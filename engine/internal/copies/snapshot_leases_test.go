package copies

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

func hold(t *testing.T, m *Manager, peer string) *snapshotLease {
	t.Helper()
	held, c, err := m.leases.open(0, replication.Peer{Node: peer}, false)
	if err != nil {
		t.Fatal(err)
	}
	if c.LSN != 10 || c.Sum.Count != 10 {
		t.Fatalf("the snapshot shows %+v", c)
	}
	return held
}

// A snapshot stays open while requests for it arrive, and for one minute after
// the last one.
func TestSnapshotsAreHeldWhileTheyAreAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newManager(t, migration.Settings{Copies: 2})
		held := hold(t, m, "b")
		for range 5 {
			time.Sleep(snapshotIdle - time.Second)
			if _, done, err := m.leases.use(held.id); err != nil {
				t.Fatal(err)
			} else {
				done()
			}
		}
		_, done, err := m.leases.use(held.id)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * snapshotIdle)
		if chunk, _, err := held.first(nil, nil, 100); err != nil || len(chunk) == 0 {
			t.Errorf("it has gone while it is used: %v", err)
		}
		done()
		time.Sleep(snapshotIdle + time.Second)
		synctest.Wait()
		if _, _, err := m.leases.use(held.id); !errors.Is(err, errSnapshotGone) {
			t.Errorf("nobody has asked for it for a minute: %v", err)
		}
		if _, _, err := held.first(nil, nil, 100); !errors.Is(err, errSnapshotGone) {
			t.Errorf("its data are still there: %v", err)
		}
	})
}

func TestSnapshotsAreFewAtATime(t *testing.T) {
	m := newManager(t, migration.Settings{Copies: 2})
	first, second := hold(t, m, "b"), hold(t, m, "c")
	if _, _, err := m.leases.open(0, replication.Peer{Node: "d"}, false); !errors.Is(err, errBusy) {
		t.Errorf("a third one: %v", err)
	}
	if _, _, err := m.leases.open(0, replication.Peer{Node: "d"}, true); err != nil {
		t.Errorf("an urgent third one: %v", err)
	}
	m.leases.release(first.id)
	m.leases.release(first.id)
	if _, _, err := m.leases.open(0, replication.Peer{Node: "e"}, false); !errors.Is(err, errBusy) {
		t.Errorf("as many as before: %v", err)
	}
	// A lease that only keeps the log does not count towards the limit. If a
	// node asks for a second snapshot, it loses its first.
	m.leases.taken(second)
	if _, _, err := second.first(nil, nil, 100); !errors.Is(err, errSnapshotGone) {
		t.Errorf("the data of one that was taken: %v", err)
	}
	again := hold(t, m, "e")
	if hold(t, m, "e"); m.leases.count() != 2 {
		t.Errorf("%d snapshots are given", m.leases.count())
	}
	if _, _, err := m.leases.use(again.id); !errors.Is(err, errSnapshotGone) {
		t.Errorf("the one before: %v", err)
	}
}

// A copy that waits for disk space does not block copies to other nodes.
func TestSnapshotsThatNobodyReadsBlockNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newManager(t, migration.Settings{Copies: 1})
		waiting := hold(t, m, "b")
		time.Sleep(snapshotPause - time.Second)
		waiting.count(1)
		time.Sleep(snapshotPause - time.Second)
		if _, _, err := m.leases.open(0, replication.Peer{Node: "c"}, false); !errors.Is(err, errBusy) {
			t.Errorf("a second one while the first is sent: %v", err)
		}
		time.Sleep(time.Second)
		hold(t, m, "c")
		if _, done, err := m.leases.use(waiting.id); err != nil {
			t.Errorf("the one that waits: %v", err)
		} else {
			done()
		}
	})
}

func TestChunksOfASnapshot(t *testing.T) {
	m := newManager(t, migration.Settings{Copies: 2})
	held := hold(t, m, "b")
	var after []byte
	for i := range 10 {
		chunk, _, err := held.first(nil, after, 1)
		if err != nil {
			t.Fatal(err)
		}
		if string(chunk) != fmt.Sprint(i) {
			t.Fatalf("behind %q comes %q", after, chunk)
		}
		after = chunk
	}
	if _, _, err := held.first(nil, after, 1); !errors.Is(err, io.EOF) {
		t.Errorf("behind the last comes %v", err)
	}
}

// The request of a broken connection may still run when the target has asked again.
func TestOnlyTheLatestRequestReadsOn(t *testing.T) {
	held := hold(t, newManager(t, migration.Settings{Copies: 2}), "b")
	_, earlier, _ := held.first(nil, []byte("5"), 1)
	_, later, _ := held.first(nil, []byte("2"), 1)
	if chunk, err := held.next(nil, earlier, 1); !errors.Is(err, errOvertaken) {
		t.Errorf("the earlier request reads %q, %v", chunk, err)
	}
	if chunk, err := held.next(nil, later, 1); err != nil || string(chunk) != "4" {
		t.Errorf("the later request reads %q, %v, want 4", chunk, err)
	}
}
