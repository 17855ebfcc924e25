package engine

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/wal"
)

// slowApplication is a storage with one partition and its state. It is busy from each commit
// until AfterApplied.
type slowApplication struct {
	fakeStorage
	State
	t    *testing.T
	last uint64
	busy bool
}

func (a *slowApplication) Checkpoints() map[uint32]Checkpoint {
	return map[uint32]Checkpoint{0: fakeCheckpoint}
}
func (*slowApplication) Damaged(uint32) error    { return nil }
func (a *slowApplication) Attach(*Replica) State { return a }
func (a *slowApplication) Busy() bool            { return a.busy }

func (*slowApplication) Logged([]partition.Entry) {}

func (a *slowApplication) Commit(entries []partition.Entry) {
	if a.busy {
		a.t.Errorf("entry %d is committed while the application is busy", entries[0].LSN)
	}
	for _, e := range entries {
		if a.last++; e.LSN != a.last {
			a.t.Fatalf("entry %d is committed after %d", e.LSN, a.last-1)
		}
	}
	a.busy = true
}

func (a *slowApplication) AfterApplied(f func()) {
	a.busy = false
	f()
}

// While a replica rests, its ticks are omitted. Its clock is right when it is used again.
func TestClockAfterOmittedTicks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sm, err := partition.New(partition.DefaultConfig("a", "disk-a"), partition.Recovered{})
		if err != nil {
			t.Fatal(err)
		}
		r := &Replica{node: &Node{started: time.Now()}, sm: sm}
		var o Outbox
		r.tick(&o, 0, true)
		<-time.After(2 * time.Second)
		r.during(&o, func(sm *partition.Replica) {
			if sm.Blocked() == "" {
				t.Error("the replica does not notice that it had no primary for two seconds")
			}
		})
	})
}

// A restart commits the entries between the checkpoint and the recorded commit in batches.
// Only the entries after them stay in memory.
func TestRestartStreamsCommittedEntries(t *testing.T) {
	const last, unknown = 100, 3 // the last entry, and how many may not be committed
	opts := wal.Options{Dir: t.TempDir()}
	log, _, err := wal.Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	batch := []wal.Record{wal.StateRecord(0, partition.State{Promise: 1, Incarnation: 1}.Encode())}
	for lsn := uint64(1); lsn <= last; lsn++ {
		r := wal.EntryRecord(0, wal.Entry{Epoch: 1, LSN: lsn, Data: make([]byte, 100)})
		r.Commit = lsn - min(lsn, unknown)
		batch = append(batch, r)
	}
	if err := errors.Join(log.Append(batch), log.Close()); err != nil {
		t.Fatal(err)
	}
	log, found, err := wal.Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()

	app := &slowApplication{t: t, last: fakeCheckpoint.LSN}
	n := &Node{storage: app, replicas: map[uint32]*Replica{}, ctx: t.Context(), config: partition.DefaultConfig("a", "disk-a")}
	n.config.MaxBatchBytes = 1000
	n.commitLog = newCommitLog(n, log)
	if err := n.recoverReplicas(found); err != nil {
		t.Fatal(err)
	}
	if app.last != last-unknown {
		t.Errorf("the entries through %d are committed, want %d", app.last, last-unknown)
	}
	if sm := n.replicas[0].sm; sm.Commit() != app.last || sm.Recent(app.last, 1) != nil || len(sm.Recent(app.last+1, 1<<20)) != unknown {
		t.Errorf("committed through %d, in memory are %d entries after %d", sm.Commit(), len(sm.Recent(app.last+1, 1<<20)), app.last)
	}
}
