package clusterkit

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state/statetest"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// TestFounderCrashesBeforeItsFirstEntry kills the founder after Raft has stored
// its configuration, and before the cluster is in the log.
func TestFounderCrashesBeforeItsFirstEntry(t *testing.T) {
	c := newTestCluster(t, Config{})
	bootstrapped := c.crashFounder()
	c.start(nil, "node-1", "node-2")
	c.ready("node-1", "node-2")
	for id, ck := range c.nodes {
		if m := ck.Map(); m.ClusterUUID != bootstrapped.ClusterUUID || len(m.Partitions) != bootstrapped.Config.PartitionCount {
			t.Errorf("%s is in cluster %q with %d partitions, want %q and %d", id, m.ClusterUUID, len(m.Partitions), bootstrapped.ClusterUUID, bootstrapped.Config.PartitionCount)
		}
	}
}

// TestLeaderWithoutAClusterDecidesNothing makes a node the leader of a log that
// contains no cluster, and that this node has not created.
func TestLeaderWithoutAClusterDecidesNothing(t *testing.T) {
	c := newTestCluster(t, Config{})
	c.crashFounder()
	dir, err := datadir.Open(c.options("node-1").DataDir, "node-1")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(dir.Update(func(id *datadir.Identity) { id.Founder = false }), dir.Close()); err != nil {
		t.Fatal(err)
	}
	c.start(nil, "node-1")
	ck := c.nodes["node-1"]
	r := ck.addressBook.Raft.Load()
	c.eventually("leadership", func() bool { return r.State() == raft.Leader })
	if err := ck.controller.leadOnce(t.Context()); !errors.Is(err, ErrNoCluster) {
		t.Errorf("got %v, want %v", err, ErrNoCluster)
	}
	if m := ck.Map(); m != nil {
		t.Errorf("a cluster came from nowhere: %+v", m)
	}
}

func TestBootstrapNeedsAClusterAndPartitions(t *testing.T) {
	for name, c := range map[string]state.Bootstrap{
		"no UUID":       {Config: Config{PartitionCount: 1}},
		"no partitions": {ClusterUUID: "u"},
	} {
		if m, verdict := state.Apply(c, nil, statetest.Term); m != nil || verdict.Code != fault.CodeRefused {
			t.Errorf("%s: got %+v, %+v", name, m, verdict)
		}
	}
}

// crashFounder kills node-1 while it creates the cluster, and returns the
// identity that it had stored.
func (c *testCluster) crashFounder() datadir.Identity {
	c.t.Helper()
	ck, err := NewClusterKit(c.options("node-1"))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = ck.Stop() })
	if _, err := ck.start(); err != nil {
		c.t.Fatal(err)
	}
	id := ck.dir.Identity()
	if err := ck.Abort(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
	if ck.Map() != nil {
		c.t.Fatal("the founder has led before it could be ended")
	}
	return id
}

// noCluster is the answer of a node that has no cluster.
const noCluster = `{"error":{"code":"no_cluster"}}`

// TestCreatesAClusterOnlyIfAllPeersHaveNone starts a node with Bootstrap and
// peers that respond in every possible way.
func TestCreatesAClusterOnlyIfAllPeersHaveNone(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const noLeader = `{"error":{"code":"no_leader"}}`
	const down = ""
	tests := []struct {
		name       string
		answers    []string
		bootstraps bool
	}{
		{"all are down", []string{down, down}, false},
		{"all have no cluster", []string{noCluster, noCluster}, true},
		{"one is down, the other has no cluster", []string{down, noCluster}, false},
		{"a cluster without a leader", []string{noCluster, noLeader}, false},
		{"a cluster without a leader before a node that is down", []string{noLeader, down}, false},
		{"an outcome that is not known", []string{noCluster, `{"error":{"code":"unknown"}}`}, false},
		{"something that is no node", []string{"<html>"}, false},
		{"a founder whose ID is greater", []string{`{"error":{"code":"no_cluster","founder":"node-2/a"}}`}, true},
		{"a founder whose ID is less", []string{`{"error":{"code":"no_cluster","founder":"node-0/a"}}`}, false},
		{"a founder of the same ID on a lesser disk", []string{`{"error":{"code":"no_cluster","founder":"node-1/"}}`}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var peers []string
			for _, answer := range tt.answers {
				peer := freeport.Addr(t)
				if answer != down {
					peer = startPeer(t, answer)
				}
				peers = append(peers, peer)
			}
			if got := startFounder(t, peers, nil); got != tt.bootstraps {
				t.Errorf("bootstrapped: %v, want %v", got, tt.bootstraps)
			}
		})
	}
}

// startPeer starts a server that answers each request with this error, and returns its address.
func startPeer(t *testing.T, answer string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, answer)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// TestFounderYieldsToWhomItHasAnswered checks that a node creates no cluster
// after it has told another founder that it knows none. That founder may be
// creating the cluster.
func TestFounderYieldsToWhomItHasAnswered(t *testing.T) {
	for _, tt := range []struct {
		request, answer string
		bootstraps      bool
	}{
		{`{"node_id":"node-0","store":"s","raft_addr":"127.0.0.1:1","bootstrap":true}`, `"no_cluster"`, false},
		{`{"node_id":"node-0","store":"s","raft_addr":"127.0.0.1:1"}`, `"founder":"node-1/`, true},
		{`{"node_id":"node-2","store":"s","raft_addr":"127.0.0.1:1","bootstrap":true}`, `"founder":"node-1/`, true},
	} {
		got := startFounder(t, []string{startPeer(t, noCluster)}, func(ck *ClusterKit) {
			w := httptest.NewRecorder()
			ck.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/cluster/join", strings.NewReader(tt.request)))
			if !strings.Contains(w.Body.String(), tt.answer) {
				t.Errorf("%s: answered %s, want %s", tt.request, w.Body, tt.answer)
			}
		})
		if got != tt.bootstraps {
			t.Errorf("asked with %s it bootstrapped: %v, want %v", tt.request, got, tt.bootstraps)
		}
	}
}

// TestTheFounderActsOnceItHasStarted uses the node immediately after Start, as
// an application does.
func TestTheFounderActsOnceItHasStarted(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for range 5 {
		c := newTestCluster(t, Config{})
		c.start(nil, "node-1")
		ck := c.nodes["node-1"]
		for i := range ck.Map().Partitions {
			if p := &ck.Map().Partitions[i]; !ck.IsPrimary(p) {
				t.Fatalf("the only node is not the primary of %s, and holds its lease: %t", p.ID, ck.HoldsLease())
			}
		}
		c.stop("node-1")
	}
}

// startFounder reports whether node-1 creates a cluster when it starts with
// these peers.
func startFounder(t *testing.T, peers []string, prepare func(*ClusterKit)) (bootstrapped bool) {
	t.Helper()
	c := newTestCluster(t, Config{})
	c.edit = func(o *Options) { o.JoinAddr = strings.Join(peers, ",") }
	c.start(prepare, "node-1")
	defer c.stop("node-1")
	return c.nodes["node-1"].dir.Identity().ClusterUUID != ""
}

// TestTwoFoundersOfOneCluster starts two nodes with Bootstrap that know each
// other, together and one after the other.
func TestTwoFoundersOfOneCluster(t *testing.T) {
	t.Parallel()
	for _, order := range [][]string{{"node-1", "node-2"}, {"node-2", "node-1"}} {
		c := newTestCluster(t, Config{})
		c.edit = func(o *Options) {
			o.Bootstrap = true
			o.JoinAddr = c.http[map[string]string{"node-1": "node-2", "node-2": "node-1"}[o.NodeID]]
		}
		c.options("node-1")
		c.options("node-2")
		started := make(chan error, len(order))
		for _, id := range order {
			ck, err := NewClusterKit(c.options(id))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = ck.Stop() })
			c.nodes[id] = ck
			go func() { started <- ck.Start() }()
		}
		for range order {
			if err := <-started; err != nil {
				t.Fatal(err)
			}
		}
		c.ready(order...)
		if one, two := c.nodes["node-1"].Map().ClusterUUID, c.nodes["node-2"].Map().ClusterUUID; one != two {
			t.Errorf("two clusters: %s and %s", one, two)
		}
		c.stop("node-2")
		c.stop("node-1")
	}
}

// TestFounderThatLostItsDiskJoinsItsCluster restarts the founder with an empty
// disk while the others have no leader.
func TestFounderThatLostItsDiskJoinsItsCluster(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.edit = func(o *Options) {
		if o.NodeID == "node-1" {
			o.JoinAddr = c.http["node-2"] + "," + c.http["node-3"]
		}
	}
	c.options("node-2")
	c.options("node-3")
	c.start(nil, three...)
	c.ready(three...)
	// The two remaining nodes must know that they may vote for each other.
	c.electorate(3)
	bootstrapped := c.nodes["node-1"].Map().ClusterUUID
	for _, id := range three {
		c.kill(id)
	}
	if err := os.RemoveAll(filepath.Join(c.dir, "node-1")); err != nil {
		t.Fatal(err)
	}
	c.start(nil, "node-2", "node-1")
	if got := c.nodes["node-1"].dir.Identity().ClusterUUID; got != "" {
		t.Fatalf("it is in cluster %s, while %s has no leader", got, bootstrapped)
	}
	c.start(nil, "node-3")
	c.ready(three...)
	if got := c.nodes["node-1"].Map().ClusterUUID; got != bootstrapped {
		t.Errorf("it is in cluster %s, want %s", got, bootstrapped)
	}
}

// TestStopInterruptsStart stops a node that waits for the response of a silent
// peer.
func TestStopInterruptsStart(t *testing.T) {
	asked := make(chan struct{}, 1)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		asked <- struct{}{}
		<-r.Context().Done()
	}))
	defer silent.Close()
	next := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("a node that stops has asked the next peer")
	}))
	defer next.Close()
	c := newTestCluster(t, Config{})
	c.edit = func(o *Options) { o.JoinAddr = silent.Listener.Addr().String() + "," + next.Listener.Addr().String() }
	ck, err := NewClusterKit(c.options("node-1"))
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error, 1)
	go func() { started <- ck.Start() }()
	<-asked
	stop(t, ck)
	if err := <-started; !errors.Is(err, ErrStopped) {
		t.Errorf("start returned %v, want %v", err, ErrStopped)
	}
}

// TestNodeThatStopsCreatesNoCluster stops a node, and only then sends the
// response that would allow it to create a cluster.
func TestNodeThatStopsCreatesNoCluster(t *testing.T) {
	c := newTestCluster(t, Config{})
	var ck *ClusterKit
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		ck.stopping.Store(true)
		(&httpapi.Responder{ResponseWriter: w}).Fail(ErrNotReady)
	}))
	defer peer.Close()
	c.edit = func(o *Options) { o.JoinAddr = peer.Listener.Addr().String() }
	ck, err := NewClusterKit(c.options("node-1"))
	if err != nil {
		t.Fatal(err)
	}
	if bootstrapped, err := ck.start(); bootstrapped || !errors.Is(err, ErrStopped) {
		t.Errorf("bootstrapped: %v, %v", bootstrapped, err)
	}
	if id := ck.dir.Identity(); id.Founder {
		t.Errorf("a node that stops has created %s", id.ClusterUUID)
	}
}
