package clusters_test

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// copyNodes kills the nodes, copies their directories, and starts them again. It returns the
// directory with the copies.
func copyNodes(t *testing.T, c *clustertest.Cluster) string {
	t.Helper()
	copies := testdisk.TempDir(t)
	kill(c, c.IDs()...)
	for _, id := range c.IDs() {
		copyDir(t, filepath.Join(copies, id), c.Dir(id))
	}
	restart(c, c.IDs()...)
	c.WaitReady()
	return copies
}

// twinOptions returns the options for the copy of a running node, at the addresses of a layout.
func twinOptions(original *clusterkit.ClusterKit, copies string, l *layout) clusterkit.Options {
	o := original.Options()
	o.DataDir = filepath.Join(copies, o.NodeID)
	o.Registerer = nil
	l.set(&o)
	return o
}

// refusedAsTwin fails the test unless the node is refused before it has Raft or a map.
func refusedAsTwin(t *testing.T, o clusterkit.Options) {
	t.Helper()
	ck, err := clusterkit.NewClusterKit(o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { succeeds(t, ck.Stop()) }()
	before := inside(ck).Dir.Identity()
	if err := ck.Start(); !errors.Is(err, clusterkit.ErrJoinRefused) || !strings.Contains(err.Error(), "clusterkit.Fork") {
		t.Fatalf("the copy of %s starts with %v", o.NodeID, err)
	}
	if ck.Map() != nil || raftOf(ck) != nil || !reflect.DeepEqual(before, inside(ck).Dir.Identity()) {
		t.Errorf("the copy of %s has begun to work", o.NodeID)
	}
}

// expectUndisturbed fails the test unless all nodes know each other's processes and addresses.
func expectUndisturbed(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for _, ck := range c.Nodes() {
		id := ck.GetMyNodeID()
		for _, other := range c.Nodes() {
			if addr, _ := inside(other).AddressBook.ServerAddr(raft.ServerID(ck.Self().RaftID)); string(addr) != inside(ck).AddressBook.Self {
				t.Errorf("%s has %s at %s", other.GetMyNodeID(), id, addr)
			}
			c.Eventually("the session of "+id, func() bool { return inside(ck).Joined(other.Map()) })
		}
	}
}

// firewall is a network that refuses connections to one address.
type firewall struct {
	clusterkit.Network
	closed string
}

func (f *firewall) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr == f.closed {
		return nil, syscall.ECONNREFUSED
	}
	return f.Network.DialContext(ctx, network, addr)
}

func TestCopiesOfRunningNodesAreRefused(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		l := newLayout(t, three...)
		config := l.config()
		config.Options = func(o *clusterkit.Options) {
			l.set(o)
			withToken(o)
		}
		c := newManagedCluster(t, config)
		l.waitRecorded(c)
		copies := copyNodes(t, c)
		beside := newLayoutOn(t, l.host, three...)
		for _, id := range three {
			for _, joinAddr := range []string{"", l.http["node-1"], beside.http["node-1"]} {
				o := twinOptions(c.Node(id), copies, beside)
				o.JoinAddr = joinAddr
				refusedAsTwin(t, o)
			}
		}

		t.Log("with another token, or none")
		for _, token := range []string{"", "another token of more than 16 bytes"} {
			o := twinOptions(c.Node("node-3"), copies, beside)
			o.Token = token
			refusedAsTwin(t, o)
		}

		t.Log("without the saved addresses")
		if err := os.Remove(filepath.Join(copies, "node-1", "clusterkit-addresses.json")); err != nil {
			t.Fatal(err)
		}
		refusedAsTwin(t, twinOptions(c.Node("node-1"), copies, beside))

		t.Log("the copy reaches all nodes but its original")
		o := twinOptions(c.Node("node-2"), copies, beside)
		o.Network = &firewall{Network: l.host, closed: l.raft["node-2"]}
		refusedAsTwin(t, o)
		expectUndisturbed(t, c)
	})
}

func TestCopyOfAClusterThatHasMovedIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLayout(t, "node-1")
		c := clustertest.New(t, l.config())
		copies := copyNodes(t, c)
		beside := newLayoutOn(t, l.host, "node-1")
		refusedAsTwin(t, twinOptions(c.Node("node-1"), copies, beside))

		c.Kill("node-1")
		l.move("node-1")
		c.Restart("node-1")
		c.WaitReady("node-1")
		o := twinOptions(c.Node("node-1"), copies, beside)
		o.JoinAddr = l.http["node-1"]
		refusedAsTwin(t, o)

		t.Log("the refusal ends with the original")
		c.Kill("node-1")
		config := beside.config()
		config.Options = func(o *clusterkit.Options) {
			beside.set(o)
			o.DataDir = filepath.Join(copies, o.NodeID)
		}
		clustertest.New(t, config)
	})
}

// A node moves by a copy of its directory, and the old machine starts again.
func TestDirectoryThatWasLeftBehindIsRefused(t *testing.T) {
	inMovableCluster(t, func(t *testing.T, c *clustertest.Cluster, l *layout) {
		l.joins["node-3"] = []string{"node-1"}
		old := twinOptions(c.Node("node-3"), testdisk.TempDir(t), l)
		c.Kill("node-3")
		copyDir(t, old.DataDir, c.Dir("node-3"))
		l.move("node-3")
		c.Restart("node-3")
		l.waitMoved(c)
		refusedAsTwin(t, old)

		t.Log("a process that was cut off at its start can neither announce nor register")
		twin, witness := c.Node("node-3").Self(), c.Node("node-1")
		twin.Process, twin.RaftAddr, twin.Incarnation = "twin", old.RaftAddr, twin.Incarnation+10
		err := inside(witness).HandleAnnouncement(t.Context(), joining.AnnounceRequest{
			ClusterUUID: witness.Map().ClusterUUID, From: announced(twin.RaftID, twin.Incarnation, 9, twin.RaftAddr),
			Claim: joining.Claim{Server: twin.RaftID, Process: twin.Process},
		})
		if !errors.Is(err, fault.ErrNodeIDInUse) {
			t.Errorf("the announcement: %v", err)
		}
		if err := inside(witness).Propose(t.Context(), state.Register{Node: twin}); !errors.Is(err, fault.ErrNodeIDInUse) {
			t.Errorf("the registration: %v", err)
		}
		expectUndisturbed(t, c)
	})
}
