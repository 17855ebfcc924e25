package clusterkit

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state/statetest"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/tcp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// move gives other addresses to the nodes, which must be down.
func (c *testCluster) move(ids ...string) {
	for _, id := range ids {
		c.http[id], c.raft[id] = freeport.Addr(c.t), freeport.Addr(c.t)
	}
}

// moved waits until every node is ready and knows the addresses of all others.
func (c *testCluster) moved() {
	c.t.Helper()
	c.ready(three...)
	c.eventually("the new addresses in every map", func() bool {
		for _, ck := range c.nodes {
			for _, id := range three {
				if n := ck.Map().Node(id); !n.Alive || n.RaftAddr != c.raft[id] || n.IP != c.http[id] {
					return false
				}
			}
		}
		return true
	})
	if err := c.nodes["node-3"].SetMetadata(c.t.Context(), "moved", "yes"); err != nil {
		c.t.Errorf("the cluster takes no changes: %v", err)
	}
}

// recorded waits until all nodes vote and have recorded each other's addresses,
// so that they find each other after a restart.
func (c *testCluster) recorded() {
	c.t.Helper()
	c.eventually("three voters whose addresses are recorded", func() bool {
		for _, ck := range c.nodes {
			servers, recorded := ck.addressBook.Servers(), ck.addresses.Load()
			for _, s := range servers {
				id, _, _ := strings.Cut(string(s.ID), "/")
				if recorded[string(s.ID)] != c.raft[id] || s.Suffrage != raft.Voter {
					return false
				}
			}
			if len(servers) != len(three) {
				return false
			}
		}
		return true
	})
}

// threeThatMove returns a settled cluster of three nodes. When they start
// again, they use the given JoinAddr: names of nodes, separated by commas.
func threeThatMove(t *testing.T, joinAddr map[string]string) *testCluster {
	t.Helper()
	var c *testCluster
	started := false
	c = startThree(t, func(o *Options) {
		managed(o)
		if started {
			o.JoinAddr = ""
			for id := range strings.FieldsFuncSeq(joinAddr[o.NodeID], func(r rune) bool { return r == ',' }) {
				o.JoinAddr += "," + c.http[id]
			}
		}
	})
	started = true
	c.recorded()
	return c
}

func TestClusterReturnsOnOtherAddresses(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, joinAddr := range map[string]map[string]string{
		"one knows two":       {"node-1": "node-2,node-3"},
		"each knows the next": {"node-1": "node-2", "node-2": "node-3"},
	} {
		t.Run(name, func(t *testing.T) {
			c := threeThatMove(t, joinAddr)
			for _, id := range three {
				c.kill(id)
			}
			c.move(three...)
			c.start(nil, three...)
			c.moved()
		})
	}
}

// TestMovedClusterNeedsNoJoinAddrAgain restarts a cluster that has moved
// before. A node has no map then, only the addresses that it has recorded.
func TestMovedClusterNeedsNoJoinAddrAgain(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	joinAddr := map[string]string{"node-2": "node-1", "node-3": "node-1"}
	c := threeThatMove(t, joinAddr)
	for _, id := range three {
		c.kill(id)
	}
	c.move(three...)
	c.start(nil, three...)
	c.moved()
	c.recorded()
	clear(joinAddr)
	for _, id := range three {
		c.kill(id)
	}
	c.start(nil, three...)
	c.moved()
}

// TestOneNodeMoves moves one node at a time. The node knows only the addresses
// that it has recorded.
func TestOneNodeMoves(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := threeThatMove(t, nil)
	for _, id := range []string{c.leader(), "node-2"} {
		c.kill(id)
		c.move(id)
		c.start(nil, id)
		c.moved()
		c.recorded()
	}
}

// TestNodesSwapAddresses checks that the third node, which has connections to
// both, dials each one at its new address.
func TestNodesSwapAddresses(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, swapped := range map[string][]string{"two": {"node-1", "node-2"}, "three": three} {
		t.Run(name, func(t *testing.T) {
			c := threeThatMove(t, nil)
			for _, id := range swapped {
				c.kill(id)
			}
			first := swapped[0]
			atHTTP, atRaft := c.http[first], c.raft[first]
			for i, id := range swapped[:len(swapped)-1] {
				c.http[id], c.raft[id] = c.http[swapped[i+1]], c.raft[swapped[i+1]]
			}
			last := swapped[len(swapped)-1]
			c.http[last], c.raft[last] = atHTTP, atRaft
			if len(swapped) == len(three) {
				c.edit = func(o *Options) { managed(o); o.JoinAddr = c.http["node-1"] + "," + c.http["node-3"] }
			}
			c.start(nil, swapped...)
			c.moved()
		})
	}
}

// TestAnnouncementsAreChecked sends announcements to a node over HTTP.
func TestAnnouncementsAreChecked(t *testing.T) {
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1", "node-2")
	c.ready("node-1", "node-2")
	ck, other := c.nodes["node-1"], c.nodes["node-2"]
	c.eventually("node-2 in the map", func() bool { return ck.Map().Node("node-2") != nil })
	old := other.announcement()
	now := ck.Map().Node("node-2").RaftAddr
	old.Incarnation, old.RaftAddr = old.Incarnation-1, "127.0.0.1:1"
	cluster := ck.Map().ClusterUUID
	for _, tt := range []struct {
		name   string
		req    announceRequest
		status int
		answer string
	}{
		{"of this cluster", announceRequest{ClusterUUID: cluster, From: announced("n9/s9", 0, 1, "n9:1")}, http.StatusOK, `"n9/s9"`},
		{"with what is in the map", announceRequest{ClusterUUID: cluster, From: announced("n9/s9", 0, 1, "n9:1")}, http.StatusOK, other.serverID()},
		{"with itself", announceRequest{ClusterUUID: cluster, From: announced("n9/s9", 0, 1, "n9:1")}, http.StatusOK, ck.serverID()},
		{"of another cluster", announceRequest{ClusterUUID: "theirs", From: announced("n8/s8", 0, 1, "n8:1")}, http.StatusConflict, `"another_cluster"`},
		{"of no cluster", announceRequest{From: announced("n8/s8", 0, 1, "n8:1")}, http.StatusConflict, `"another_cluster"`},
		{"without an address", announceRequest{ClusterUUID: cluster, From: announced("n8/s8", 0, 1, "")}, http.StatusBadRequest, `"bad_request"`},
		{"told again, from before", announceRequest{ClusterUUID: cluster, From: old}, http.StatusOK, now},
	} {
		w := httptest.NewRecorder()
		ck.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, pathAnnounceHTTP, strings.NewReader(string(statetest.JSON(tt.req)))))
		if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.answer) {
			t.Errorf("%s: answered %d %s, want %d with %s", tt.name, w.Code, w.Body, tt.status, tt.answer)
		}
	}
	if got, err := ck.addressBook.ServerAddr(raft.ServerID(other.serverID())); err != nil || string(got) != raftnode.PeerAddr(other.serverID(), now) {
		t.Errorf("node-2 is taken to be at %s, %v", got, err)
	}
	if got, err := ck.addressBook.ServerAddr("n8/s8"); err == nil {
		t.Errorf("a stranger is taken to be at %s", got)
	}
	w := httptest.NewRecorder()
	ck.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, pathAnnounceHTTP, strings.NewReader("{")))
	if w.Code != http.StatusBadRequest {
		t.Errorf("half a request is answered with %d", w.Code)
	}
}

// TestFollowersPassAnnouncementsOn checks that an announcement reaches the
// leader through a follower.
func TestFollowersPassAnnouncementsOn(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, nil)
	leader := c.nodes[c.leader()]
	for id, ck := range c.nodes {
		if ck == leader {
			continue
		}
		server := id + "-friend/s"
		if _, err := ck.handleAnnouncement(t.Context(), announceRequest{ClusterUUID: ck.Map().ClusterUUID, From: announced(server, 0, 1, "friend:1")}); err != nil {
			t.Fatal(err)
		}
		if got, err := leader.addressBook.ServerAddr(raft.ServerID(server)); err != nil || got != raft.ServerAddress(server+"@friend:1") {
			t.Errorf("what %s was told reached the leader as %q, %v", id, got, err)
		}
	}
}

// TestFalseAnnouncementsDoNotLast sends false announcements. Any client that knows the
// UUID of the cluster can do that.
func TestFalseAnnouncementsDoNotLast(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, nil)
	leader := c.nodes[c.leader()]
	nowhere := freeport.Addr(t)
	for id, ck := range c.nodes {
		if ck != leader {
			leader.addressBook.Record(announced(ck.serverID(), 1<<40, 1, nowhere))
			c.eventually("the address of "+id+" in the map", func() bool {
				got, err := leader.addressBook.ServerAddr(raft.ServerID(ck.serverID()))
				return err == nil && string(got) == raftnode.PeerAddr(ck.serverID(), c.raft[id])
			})
		}
	}
	if err := leader.SetMetadata(t.Context(), "still", "there"); err != nil {
		t.Error(err)
	}
}

// TestReturningNodeIgnoresAnotherCluster checks that a node's own data take
// precedence over JoinAddr.
func TestReturningNodeIgnoresAnotherCluster(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	other := newTestCluster(t, Config{})
	other.start(nil, "node-1")
	c := newTestCluster(t, Config{})
	c.start(nil, "node-1")
	c.ready("node-1")
	cluster := c.nodes["node-1"].Map().ClusterUUID
	c.kill("node-1")
	c.edit = func(o *Options) { o.JoinAddr = other.http["node-1"] }
	c.start(nil, "node-1")
	c.ready("node-1")
	if got := c.nodes["node-1"].Map().ClusterUUID; got != cluster {
		t.Errorf("it is in cluster %s, want %s", got, cluster)
	}
}

// withoutControl is a network that fails all control calls.
type withoutControl struct {
	tcp.Network
	blocked atomic.Bool
}

func (n *withoutControl) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, addr)
	if err != nil || !n.blocked.Load() {
		return conn, err
	}
	return &raftOnly{Conn: conn}, nil
}

type raftOnly struct {
	net.Conn
	greeted bool
}

func (c *raftOnly) Write(b []byte) (int, error) {
	if !c.greeted && len(b) > len(raftnode.StreamMagic)+1 && b[len(raftnode.StreamMagic)+1] == byte(raftnode.StreamControl) {
		return 0, errors.New("no control calls here")
	}
	c.greeted = true
	return c.Conn.Write(b)
}

// TestRemovedNodeReturns restarts a voter that was removed while it was down.
// It does not learn of the removal at first, and stands for election.
func TestRemovedNodeReturns(t *testing.T) {
	short.Skip(t)
	c := startFour(t)
	victim := "node-4"
	if c.leader() == victim {
		victim = "node-3"
	}
	c.kill(victim)
	via := c.without(victim)
	c.eventually("the end of its session", func() bool { return !via.Map().Node(victim).Alive })
	if err := via.Remove(t.Context(), victim); err != nil {
		t.Fatal(err)
	}
	c.eventually("the end of its vote", func() bool { return len(c.voters()) == 3 })
	leader := c.nodes[c.leader()]
	term := leader.addressBook.Raft.Load().CurrentTerm()

	network := &withoutControl{}
	network.blocked.Store(true)
	c.edit = func(o *Options) { o.JoinAddr, o.Network = "", network }
	c.move(victim) // the leader still sends to the old address for a while, and would tell it
	c.start(nil, victim)
	ck := c.nodes[victim]
	r := ck.addressBook.Raft.Load()
	c.eventually("a candidate", func() bool { return r.State() == raft.Candidate })
	deadline := time.NewTimer(3 * raftnode.ElectionTimeout)
	defer deadline.Stop()
	select {
	case <-deadline.C:
	case <-ck.Done():
		t.Fatalf("it was told: %v", ck.Err())
	}
	if now := leader.addressBook.Raft.Load(); now.CurrentTerm() != term || now.State() != raft.Leader {
		t.Errorf("the removed node has disturbed the leader: term %d became %d", term, now.CurrentTerm())
	}
	if now := r.CurrentTerm(); now > term {
		t.Errorf("the removed node is in term %d, beyond the others' %d", now, term)
	}
	network.blocked.Store(false)
	select {
	case <-ck.Done():
	case <-time.After(testWait):
		t.Fatal("it is not told that it was removed")
	}
	if err := ck.Err(); !errors.Is(err, ErrJoinRefused) || !strings.Contains(err.Error(), "was removed") || ck.Ready(t.Context()) == nil {
		t.Errorf("it ended with %v", err)
	}
	c.stop(victim)
	c.eventually("end of Raft", func() bool { return raftEnded(r) })
}

// TestRemovedNodeIsNotLetInAgain restarts a removed node whose directory has
// lost everything but its identity.
func TestRemovedNodeIsNotLetInAgain(t *testing.T) {
	m := statetest.Apply(t, statetest.Lose(statetest.ThreeNodes(t), t, "n3"), state.Remove{Node: "n3"})
	if err := (joinRequest{Protocol: protocol.Latest, NodeID: "n3", Store: "s3", RaftAddr: "n3:1"}).refusal(m); !errors.Is(err, ErrJoinRefused) || !strings.Contains(err.Error(), "was removed") {
		t.Errorf("got %v", err)
	}
	if err := (joinRequest{Protocol: protocol.Latest, NodeID: "n3", Store: "new", RaftAddr: "n3:1"}).refusal(m); err != nil {
		t.Errorf("with an empty directory: %v", err)
	}
}

// announced returns the announcement of a server.
func announced(server string, incarnation, starts uint64, addr string) addresses.Announcement {
	return addresses.Announcement{Server: server, Incarnation: incarnation, Starts: starts, RaftAddr: addr}
}
