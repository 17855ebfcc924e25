package control

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// TestRemovedBeforeItRegisteredAsksAgain restarts a node that was removed
// before it had a session. It already had the leader's log.
func TestRemovedBeforeItRegisteredAsksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		first := optionsOn(t, network, "node-1")
		second := optionsOn(t, network, "node-2")
		one := startReady(t, first)
		two := startReady(t, second)
		server := raft.ServerID(two.node.ServerID())
		abort(t, two)
		dir, err := datadir.Open(second.DataDir, "node-2")
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(dir.Update(func(id *datadir.Identity) { id.Incarnation = 0 }), dir.Close()); err != nil {
			t.Fatal(err)
		}
		if err := one.node.AddressBook.Raft.Load().RemoveServer(server, 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		// A leader continues to send to a server for a while after it has removed
		// it.
		stop(t, one)
		start(t, newNode(t, first))
		startReady(t, second)
	})
}

// TestJoiningAgainChangesNothing repeats the join request of a node that is
// already a member.
func TestJoiningAgainChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck := startReady(t, aloneOptions(t))
		req := joining.JoinRequest{Protocol: protocol.Latest, NodeID: "node-2", Store: "s2", RaftAddr: "node-2:9001", HTTPAddr: "node-2:8080"}
		var index uint64
		for range 2 {
			if _, err := ck.membership.Admit(t.Context(), req); err != nil {
				t.Fatal(err)
			}
			before := index
			index = ck.node.AddressBook.Raft.Load().GetConfiguration().Index()
			if before != 0 && index != before {
				t.Error("Raft's configuration was changed again")
			}
		}
		if n := len(ck.node.AddressBook.Servers()); n != 2 {
			t.Errorf("%d servers", n)
		}
		req.RaftAddr = "node-2:9002"
		if _, err := ck.membership.Admit(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		if now := ck.node.AddressBook.Raft.Load().GetConfiguration().Index(); now != index {
			t.Error("the address of a server that Raft replicates to was changed")
		}
	})
}

// TestOldProgramIsRefused lets a node register again as if its program knew only an earlier
// protocol version. The node was not removed, so the error must not match ErrLeft.
func TestOldProgramIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		startReady(t, optionsOn(t, network, "node-1"))
		old := startReady(t, optionsOn(t, network, "node-2"))
		self := *old.node.Configured()
		self.Protocol--
		old.node.Configure(self)
		if _, err := old.proposer.Propose(t.Context(), state.EndSession{Sessions: []state.Session{old.node.SessionRef()}}); err != nil {
			t.Fatal(err)
		}
		select {
		case <-old.Done():
		case <-time.After(await.Timeout):
			t.Fatal("the node continues")
		}
		if err := old.Err(); !errors.Is(err, fault.ErrJoinRefused) || errors.Is(err, fault.ErrLeft) {
			t.Errorf("the node ended with %v", err)
		}
	})
}

func TestRefusedJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		first := optionsOn(t, network, "node-1")
		first.Config = &topology.Config{ClusterName: "one", PartitionCount: 8}
		startReady(t, first)
		two := startReady(t, optionsOn(t, network, "node-2"))
		for field, edit := range map[string]func(*Options){
			"Config.ClusterName":    func(o *Options) { o.Config = &topology.Config{ClusterName: "two"} },
			"Config.PartitionCount": func(o *Options) { o.Config = &topology.Config{PartitionCount: 16} },
			"Config.Hash":           func(o *Options) { o.Config = &topology.Config{Hash: topology.HashCRC16Slots} },
			"NodeID":                func(o *Options) { o.NodeID = "node-2" },
		} {
			o := optionsOn(t, network, "node-9")
			edit(&o)
			expectRefusedJoin(t, o, field)
		}
		await.True(t, "the rightful node-2 to have its ID", func() bool {
			n := two.Map().Node("node-2")
			return n.Process == two.node.Process && n.Alive && two.HoldsLease()
		})
	})
}

// expectRefusedJoin fails the test unless the node starts, and then ends with a refusal that
// names the field.
func expectRefusedJoin(t *testing.T, o Options, field string) {
	t.Helper()
	ck := newNode(t, o)
	defer stop(t, ck)
	if err := ck.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), await.Timeout)
	defer cancel()
	err := ck.Ready(ctx)
	if !errors.Is(err, fault.ErrJoinRefused) || !strings.Contains(err.Error(), field) || !errors.Is(ck.Err(), fault.ErrJoinRefused) {
		t.Fatalf("got %v, want a refusal that names %s", err, field)
	}
	select {
	case <-ck.Done():
	default:
		t.Errorf("%s: Done is open", field)
	}
}

// TestANodeRegistersWithWhatItWasToldAlone uses a map in which an earlier node
// with the same ID is drained. A joining node sees such a map before it has
// applied the whole log.
func TestANodeRegistersWithWhatItWasToldAlone(t *testing.T) {
	ck := newNode(t, aloneOptions(t))
	ck.node.State.Set(statetest.Apply(t, statetest.NewMap(1, 3), statetest.Register("node-1", "removed", 1),
		state.SetWeight{Node: "node-1", Weight: 7}))
	drained := *ck.Map()
	drained.Nodes[0].Draining = true
	ck.node.State.Set(&drained)
	if n := ck.node.Session.Self(); n.Draining || n.Weight != 1 {
		t.Errorf("it registers as %+v", n)
	}
}
