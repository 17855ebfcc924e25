package raftnode

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

func TestRaftRunsUntilNoGoroutineWaitsForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := raft.DefaultConfig()
		config.LocalID = "node-1"
		config.LogOutput = io.Discard
		store := raft.NewInmemStore()
		_, transport := raft.NewInmemTransport("node-1")
		r, err := raft.NewRaft(config, &raft.MockFSM{}, store, store, raft.NewInmemSnapshotStore(), transport)
		if err != nil {
			t.Fatal(err)
		}
		var pending PendingApplies
		answered := make(chan struct{})
		pending.Run(func() { <-answered })

		stopped := make(chan error)
		go func() { stopped <- pending.Shutdown(r).Error() }()
		synctest.Wait()
		if r.State() == raft.Shutdown {
			t.Error("Raft is shut down while a goroutine waits for its answer")
		}
		if pending.Run(func() {}) {
			t.Error("another goroutine may wait for Raft during the shutdown")
		}

		close(answered)
		synctest.Wait()
		if r.State() != raft.Shutdown {
			t.Error("Raft runs on after its last answer")
		}
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
}
