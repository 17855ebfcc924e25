package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
)

// testWait limits every wait for a condition. No test waits for it to expire.
const testWait = 30 * time.Second

// testCluster is a cluster of real nodes over loopback TCP. Its tests mostly
// wait for elections and leases, so the long ones run in parallel.
type testCluster struct {
	t      *testing.T
	dir    string
	config Config
	edit   func(*Options)
	// http and raft contain the addresses of each node. They stay the same
	// after a restart.
	http, raft map[string]string
	nodes      map[string]*ClusterKit
}

func newTestCluster(t *testing.T, config Config) *testCluster {
	t.Helper()
	return &testCluster{
		t: t, dir: t.TempDir(), config: config,
		http: make(map[string]string), raft: make(map[string]string), nodes: make(map[string]*ClusterKit),
	}
}

// options returns the options of a node. node-1 bootstraps, and the others join
// it.
func (c *testCluster) options(id string) Options {
	c.t.Helper()
	if c.http[id] == "" {
		c.http[id], c.raft[id] = freeport.Addr(c.t), freeport.Addr(c.t)
	}
	config := c.config
	o := Options{
		NodeID:   id,
		HTTPAddr: c.http[id],
		RaftAddr: c.raft[id],
		DataDir:  filepath.Join(c.dir, id),
		Config:   &config,
		Logger:   testLogger(c.t),
	}
	if id == "node-1" {
		o.Bootstrap = true
	} else {
		if c.http["node-1"] == "" {
			c.options("node-1")
		}
		o.JoinAddr = c.http["node-1"]
	}
	if c.edit != nil {
		c.edit(&o)
	}
	return o
}

// start starts nodes without waiting for them to be ready. prepare is called
// before Start.
func (c *testCluster) start(prepare func(*ClusterKit), ids ...string) {
	c.t.Helper()
	for _, id := range ids {
		ck, err := NewClusterKit(c.options(id))
		if err != nil {
			c.t.Fatal(err)
		}
		c.t.Cleanup(func() { _ = ck.Stop() })
		if prepare != nil {
			prepare(ck)
		}
		if err := ck.StartInBackground(); err != nil {
			c.t.Fatal(err)
		}
		c.nodes[id] = ck
	}
}

// withoutProbation shortens the time after which this node, as the leader,
// turns new nodes into voters.
func withoutProbation(ck *ClusterKit) {
	ck.controller.serverTimeouts.Probation = 200 * time.Millisecond
}

func (c *testCluster) ready(ids ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), testWait)
	defer cancel()
	for _, id := range ids {
		if err := c.nodes[id].Ready(ctx); err != nil {
			c.t.Fatalf("%s is not ready: %v", id, err)
		}
	}
}

// kill ends a node like kill -9, without a message to the others.
func (c *testCluster) kill(id string) {
	c.t.Helper()
	if err := c.nodes[id].Abort(c.t.Context()); err != nil {
		c.t.Fatalf("kill %s: %v", id, err)
	}
	delete(c.nodes, id)
}

func (c *testCluster) stop(id string) {
	c.t.Helper()
	if err := c.nodes[id].Stop(); err != nil {
		c.t.Fatalf("stop %s: %v", id, err)
	}
	delete(c.nodes, id)
}

// leader returns the Raft leader.
func (c *testCluster) leader() string {
	c.t.Helper()
	leader := ""
	c.eventually("a leader", func() bool {
		for id, ck := range c.nodes {
			if ck.controller.sessionManager.Load() != nil {
				leader = id
				return true
			}
		}
		return false
	})
	return leader
}

// settled waits until every partition is on its planned nodes, with the given number of
// in-sync copies, according to all nodes.
func (c *testCluster) settled(copies int) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%d settled copies of each partition", copies), func() bool {
		for _, ck := range c.nodes {
			m := ck.Map()
			if m == nil {
				return false
			}
			for i := range m.Partitions {
				p := &m.Partitions[i]
				if n := m.Node(p.Primary); !topology.Settled(m, p) || len(p.InSync) != copies || n == nil || !n.Alive {
					return false
				}
			}
		}
		return true
	})
}

// electorate waits until the given number of nodes vote in Raft, and each of
// them knows that it votes. Otherwise it would not start an election.
// Afterwards, a minority of them may be lost.
func (c *testCluster) electorate(voters int) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%d voters", voters), func() bool {
		for _, ck := range c.nodes {
			if len(votersOf(ck)) != voters {
				return false
			}
		}
		return true
	})
}

// stop stops a node, and fails the test if the node does not stop.
func stop(t *testing.T, ck *ClusterKit) {
	t.Helper()
	if err := ck.Stop(); err != nil {
		t.Errorf("%s: stop: %v", ck.GetMyNodeID(), err)
	}
}

// singlePrimaries checks all nodes until the returned function is called. It
// fails the test if two nodes are the primary of one partition at the same
// moment.
func (c *testCluster) singlePrimaries() (stop func()) {
	nodes := slices.Collect(maps.Values(c.nodes))
	done, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Millisecond):
			}
			for _, a := range nodes {
				for i := range a.Map().Partitions {
					c.checkSinglePrimary(a, nodes, i)
				}
			}
		}
	}()
	return func() {
		close(done)
		<-ended
	}
}

// checkSinglePrimary fails the test if a is the primary both before and after another node
// is the primary. Each node uses its own map, because two primaries have different epochs.
func (c *testCluster) checkSinglePrimary(a *ClusterKit, nodes []*ClusterKit, i int) {
	epoch := primaryEpoch(a, i)
	if epoch == 0 {
		return
	}
	for _, b := range nodes {
		if b != a && primaryEpoch(b, i) != 0 && primaryEpoch(a, i) == epoch {
			c.t.Errorf("%s and %s are both the primary of partition-%d", a.GetMyNodeID(), b.GetMyNodeID(), i)
		}
	}
}

// primaryEpoch returns the epoch in which the node is the primary now, or 0.
func primaryEpoch(ck *ClusterKit, partition int) uint64 {
	if m := ck.Map(); m != nil && ck.IsPrimary(&m.Partitions[partition]) {
		return m.Partitions[partition].Epoch
	}
	return 0
}

func (c *testCluster) eventually(what string, condition func() bool) {
	c.t.Helper()
	eventually(c.t, what, condition)
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	deadline := time.Now().Add(testWait)
	for !condition() {
		if time.Now().After(deadline) {
			t.Fatalf("no %s within %s", what, testWait)
		}
		select {
		case <-t.Context().Done():
			t.Fatalf("no %s: the test is over", what)
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// raftEnded reports whether Raft has shut down. Its State does not always tell, because a
// change of the role at that moment can replace Shutdown (hashicorp/raft 1.8.0). The node
// must not be the leader.
func raftEnded(r *raft.Raft) bool { return errors.Is(r.Barrier(0).Error(), raft.ErrRaftShutdown) }

func testLogger(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelInfo}))
}

var quiet = slog.New(slog.DiscardHandler)
