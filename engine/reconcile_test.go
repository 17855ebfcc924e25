package engine

import (
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/repair"
	"github.com/skshohagmiah/clusterkit/engine/replication"
)

// heldApplication is a storage with one partition and its state. The test runs what it has to do
// after the committed entries.
type heldApplication struct {
	fakeStorage
	State
	afterApplied func()
	dropped      bool
}

func (*heldApplication) Damaged(uint32) error    { return nil }
func (a *heldApplication) Attach(*Replica) State { return a }
func (a *heldApplication) AfterApplied(f func()) { a.afterApplied = f }

func (a *heldApplication) Drop(uint32) error {
	a.dropped = true
	return nil
}

// A new replica beside the earlier data would report their digest, and the deletion would hit its own data.
func TestAPartitionThatReturnsWaitsForTheDeletionOfItsData(t *testing.T) {
	app := &heldApplication{}
	n := &Node{
		self:     replication.Peer{Node: "a", Store: "disk-a"},
		config:   partition.DefaultConfig("a", "disk-a"),
		storage:  app,
		repairs:  repair.New(t.Context(), repair.Options{Storage: app}),
		replicas: map[uint32]*Replica{},
		dropping: map[uint32]bool{},
		released: map[uint32]uint64{},
	}
	n.peers = newPeers(n)
	n.commitLog = newCommitLog(n, nil) // its goroutine does not run
	assign := func(incarnation uint64) *Replica {
		t.Helper()
		member := clusterkit.Member{Node: "a", Store: "disk-a", Incarnation: incarnation}
		p := &clusterkit.Partition{Epoch: 1, Version: incarnation, Members: []clusterkit.Member{member}}
		if err := n.followPartition(&clusterkit.Map{Nodes: []clusterkit.Node{{ID: "a", Store: "disk-a"}}}, p); err != nil {
			t.Fatal(err)
		}
		return n.Replica(0)
	}

	earlier := assign(1)
	n.release(earlier)
	n.commitLog.report(n.commitLog.queue)
	if assign(2) != nil || app.dropped {
		t.Fatal("the partition has a new replica, or no data, while the earlier replica still applies entries")
	}
	app.afterApplied()
	if r := assign(2); r == nil || r == earlier || !app.dropped {
		t.Errorf("after the deletion, the partition has no new replica (deleted: %t)", app.dropped)
	}
}
