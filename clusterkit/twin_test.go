package clusterkit

import (
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/base/tcp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// copied stops the nodes, copies their directories, and starts them again. The returned
// cluster has the copies and other addresses, and does not run.
func (c *testCluster) copied(ids ...string) *testCluster {
	c.t.Helper()
	for _, id := range ids {
		c.kill(id)
	}
	copies := newTestCluster(c.t, c.config)
	copies.edit = c.edit
	copyDir(c.t, copies.dir, c.dir)
	c.start(nil, ids...)
	c.ready(ids...)
	return copies
}

// refusedAsTwin fails the test unless the node is refused before it has Raft or a map.
func refusedAsTwin(t *testing.T, o Options) {
	t.Helper()
	ck, err := NewClusterKit(o)
	if err != nil {
		t.Fatal(err)
	}
	defer stop(t, ck)
	before := ck.dir.Identity()
	if err := ck.Start(); !errors.Is(err, ErrJoinRefused) || !strings.Contains(err.Error(), "clusterkit.Fork") {
		t.Fatalf("the copy of %s starts with %v", o.NodeID, err)
	}
	if ck.Map() != nil || ck.addressBook.Raft.Load() != nil || !reflect.DeepEqual(before, ck.dir.Identity()) {
		t.Errorf("the copy of %s has begun to work", o.NodeID)
	}
}

// undisturbed fails the test unless all nodes know each other's processes and addresses.
func (c *testCluster) undisturbed() {
	c.t.Helper()
	for id, ck := range c.nodes {
		for _, other := range c.nodes {
			if addr, _ := other.addressBook.ServerAddr(raft.ServerID(ck.serverID())); string(addr) != ck.addressBook.Self {
				c.t.Errorf("%s has %s at %s", other.GetMyNodeID(), id, addr)
			}
			c.eventually("the session of "+id, func() bool { return ck.joined(other.Map()) })
		}
	}
}

// firewall is a network that refuses connections to one address.
type firewall struct {
	tcp.Network
	closed string
}

func (f *firewall) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr == f.closed {
		return nil, syscall.ECONNREFUSED
	}
	return f.Network.DialContext(ctx, network, addr)
}

func TestCopiesOfRunningNodesAreRefused(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, func(o *Options) { o.ManagedReplication, o.Token = true, "a token of more than 16 bytes" })
	c.recorded()
	copies := c.copied(three...)
	copies.move(three...)
	for _, id := range three {
		for _, joinAddr := range []string{"", c.http["node-1"], copies.http["node-1"]} {
			o := copies.options(id)
			o.JoinAddr = joinAddr
			refusedAsTwin(t, o)
		}
	}

	t.Log("with another token, or none")
	for _, token := range []string{"", "another token of more than 16 bytes"} {
		o := copies.options("node-3")
		o.Token = token
		refusedAsTwin(t, o)
	}

	t.Log("without the saved addresses")
	if err := os.Remove(filepath.Join(copies.dir, "node-1", "clusterkit-addresses.json")); err != nil {
		t.Fatal(err)
	}
	refusedAsTwin(t, copies.options("node-1"))

	t.Log("the copy reaches all nodes but its original")
	o := copies.options("node-2")
	o.Network = &firewall{closed: c.raft["node-2"]}
	refusedAsTwin(t, o)
	c.undisturbed()
}

func TestCopyOfAClusterThatHasMovedIsRefused(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	copies := c.copied("node-1")
	refusedAsTwin(t, copies.options("node-1"))

	c.kill("node-1")
	c.move("node-1")
	c.start(nil, "node-1")
	c.ready("node-1")
	o := copies.options("node-1")
	o.JoinAddr = c.http["node-1"]
	refusedAsTwin(t, o)

	t.Log("the refusal ends with the original")
	c.kill("node-1")
	copies.start(nil, "node-1")
	copies.ready("node-1")
}

// A node moves by a copy of its directory, and the old machine starts again.
func TestDirectoryThatWasLeftBehindIsRefused(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, managed)
	c.recorded()
	c.kill("node-3")
	old := newTestCluster(t, c.config)
	old.edit, old.http, old.raft = c.edit, maps.Clone(c.http), maps.Clone(c.raft)
	copyDir(t, filepath.Join(old.dir, "node-3"), filepath.Join(c.dir, "node-3"))
	c.move("node-3")
	c.start(nil, "node-3")
	c.moved()
	refusedAsTwin(t, old.options("node-3"))

	t.Log("a process that was cut off at its start can neither announce nor register")
	twin, witness := c.nodes["node-3"].Self(), c.nodes["node-1"]
	twin.Process, twin.RaftAddr, twin.Incarnation = "twin", old.raft["node-3"], twin.Incarnation+10
	_, err := witness.handleAnnouncement(t.Context(), announceRequest{
		ClusterUUID: witness.Map().ClusterUUID, From: announced(twin.RaftID, twin.Incarnation, 9, twin.RaftAddr),
		Claim: claim{Server: twin.RaftID, Process: twin.Process},
	})
	if !errors.Is(err, fault.ErrNodeIDInUse) {
		t.Errorf("the announcement: %v", err)
	}
	if err := witness.propose(t.Context(), state.Register{Node: twin}); !errors.Is(err, fault.ErrNodeIDInUse) {
		t.Errorf("the registration: %v", err)
	}
	c.undisturbed()
}
