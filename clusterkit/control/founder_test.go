package control

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// TestFounderCrashesBeforeItsFirstEntry kills the founder after Raft has stored
// its configuration, and before the cluster is in the log.
func TestFounderCrashesBeforeItsFirstEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		o := optionsOn(t, network, "node-1")
		bootstrapped := crashFounder(t, o)
		for _, ck := range []*Plane{startReady(t, o), startReady(t, optionsOn(t, network, "node-2"))} {
			if m := ck.Map(); m.ClusterUUID != bootstrapped.ClusterUUID || len(m.Partitions) != bootstrapped.Config.PartitionCount {
				t.Errorf("%s is in cluster %q with %d partitions, want %q and %d", ck.GetMyNodeID(), m.ClusterUUID, len(m.Partitions), bootstrapped.ClusterUUID, bootstrapped.Config.PartitionCount)
			}
		}
	})
}

// TestLeaderWithoutAClusterDecidesNothing makes a node the leader of a log that
// contains no cluster, and that this node has not created.
func TestLeaderWithoutAClusterDecidesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		crashFounder(t, o)
		dir, err := datadir.Open(o.DataDir, "node-1")
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(dir.Update(func(id *datadir.Identity) { id.Founder = false }), dir.Close()); err != nil {
			t.Fatal(err)
		}
		var refused atomic.Bool
		noteRefusal := func(_ []string, a slog.Attr) slog.Attr {
			if err, ok := a.Value.Any().(error); ok && errors.Is(err, fault.ErrNoCluster) {
				refused.Store(true)
			}
			return a
		}
		o.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{ReplaceAttr: noteRefusal}))
		ck := start(t, newNode(t, o))
		await.True(t, "the leader's error", refused.Load)
		if m := ck.Map(); m != nil {
			t.Errorf("a cluster came from nowhere: %+v", m)
		}
	})
}

func TestBootstrapNeedsAClusterAndPartitions(t *testing.T) {
	for name, c := range map[string]state.Bootstrap{
		"no UUID":       {Config: topology.Config{PartitionCount: 1}},
		"no partitions": {ClusterUUID: "u"},
	} {
		if m, verdict := state.Apply(c, nil, statetest.Term); m != nil || verdict.Code != fault.CodeRefused {
			t.Errorf("%s: got %+v, %+v", name, m, verdict)
		}
	}
}

// crashFounder kills node-1 while it creates the cluster, and returns the
// identity that it had stored.
func crashFounder(t *testing.T, o Options) datadir.Identity {
	t.Helper()
	ck := newNode(t, o)
	if _, err := ck.start(); err != nil {
		t.Fatal(err)
	}
	id := ck.node.Dir.Identity()
	abort(t, ck)
	if ck.Map() != nil {
		t.Fatal("the founder has led before it could be ended")
	}
	return id
}

// noCluster is the answer of a node that has no cluster.
const noCluster = `{"error":{"code":"no_cluster"}}`

// TestCreatesAClusterOnlyIfAllPeersHaveNone starts a node with Bootstrap and
// peers that respond in every possible way.
func TestCreatesAClusterOnlyIfAllPeersHaveNone(t *testing.T) {
	const noLeader = `{"error":{"code":"no_leader"}}`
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
			if got := startFounder(t, tt.answers, nil); got != tt.bootstraps {
				t.Errorf("bootstrapped: %v, want %v", got, tt.bootstraps)
			}
		})
	}
}

// down stands for a peer that does not run.
const down = ""

// startPeer starts an HTTP server on a new host, and returns its address.
func startPeer(t *testing.T, network *memnet.Network, name string, handler http.HandlerFunc) string {
	t.Helper()
	listener, err := network.Attach(name).Listen("tcp", ":8080")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().String()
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
		got := startFounder(t, []string{noCluster}, func(ck *Plane) {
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
	synctest.Test(t, func(t *testing.T) {
		for range 5 {
			ck := start(t, newNode(t, aloneOptions(t)))
			for i := range ck.Map().Partitions {
				if p := &ck.Map().Partitions[i]; !ck.IsPrimary(p) {
					t.Fatalf("the only node is not the primary of %s, and holds its lease: %t", p.ID, ck.HoldsLease())
				}
			}
			stop(t, ck)
		}
	})
}

// startFounder reports whether node-1 creates a cluster when it starts with peers that answer
// each request with these errors.
func startFounder(t *testing.T, answers []string, prepare func(*Plane)) (bootstrapped bool) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		var peers []string
		for i, answer := range answers {
			name := fmt.Sprint("peer-", i)
			peers = append(peers, name+":8080")
			if answer == down {
				network.Attach(name)
				continue
			}
			startPeer(t, network, name, func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusServiceUnavailable)
				_, _ = io.WriteString(w, answer)
			})
		}
		o := optionsOn(t, network, "node-1")
		o.JoinAddr = strings.Join(peers, ",")
		ck := newNode(t, o)
		if prepare != nil {
			prepare(ck)
		}
		start(t, ck)
		bootstrapped = ck.node.Dir.Identity().ClusterUUID != ""
		stop(t, ck)
	})
	return bootstrapped
}

// TestTwoFoundersOfOneCluster starts two nodes with Bootstrap that know each
// other, together and one after the other.
func TestTwoFoundersOfOneCluster(t *testing.T) {
	for _, order := range [][]string{{"node-1", "node-2"}, {"node-2", "node-1"}} {
		synctest.Test(t, func(t *testing.T) {
			network := memnet.ForTest(t)
			var nodes []*Plane
			var starts sync.WaitGroup
			for i, id := range order {
				o := optionsOn(t, network, id)
				o.Bootstrap = true
				o.JoinAddr = order[1-i] + ":8080"
				ck := newNode(t, o)
				nodes = append(nodes, ck)
				starts.Go(func() {
					if err := ck.Start(); err != nil {
						t.Error(err)
					}
				})
			}
			starts.Wait()
			ready(t, nodes...)
			if one, two := nodes[0].Map().ClusterUUID, nodes[1].Map().ClusterUUID; one != two {
				t.Errorf("two clusters: %s and %s", one, two)
			}
			for _, ck := range nodes {
				stop(t, ck)
			}
		})
	}
}

// TestStopInterruptsStart stops a node that waits for the response of a silent
// peer.
func TestStopInterruptsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := make(chan struct{}, 1)
		network := memnet.ForTest(t)
		silent := startPeer(t, network, "silent", func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			asked <- struct{}{}
			<-r.Context().Done()
		})
		next := startPeer(t, network, "next", func(http.ResponseWriter, *http.Request) {
			t.Error("a node that stops has asked the next peer")
		})
		o := optionsOn(t, network, "node-1")
		o.JoinAddr = silent + "," + next
		ck := newNode(t, o)
		started := make(chan error, 1)
		go func() { started <- ck.Start() }()
		<-asked
		stop(t, ck)
		if err := <-started; !errors.Is(err, fault.ErrStopped) {
			t.Errorf("start returned %v, want %v", err, fault.ErrStopped)
		}
	})
}

// TestNodeThatStopsCreatesNoCluster stops a node, and only then sends the
// response that would allow it to create a cluster.
func TestNodeThatStopsCreatesNoCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		o := optionsOn(t, network, "node-1")
		var ck *Plane
		o.JoinAddr = startPeer(t, network, "peer", func(w http.ResponseWriter, _ *http.Request) {
			ck.life.BeginStop()
			(&httpapi.Responder{Recorder: httpkit.Recorder{ResponseWriter: w}}).Fail(fault.ErrNotReady)
		})
		ck = newNode(t, o)
		if bootstrapped, err := ck.start(); bootstrapped || !errors.Is(err, fault.ErrStopped) {
			t.Errorf("bootstrapped: %v, %v", bootstrapped, err)
		}
		if id := ck.node.Dir.Identity(); id.Founder {
			t.Errorf("a node that stops has created %s", id.ClusterUUID)
		}
	})
}

func TestJoinersMayStartFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		var nodes []*Plane
		for _, id := range []string{"node-3", "node-2", "node-1"} {
			nodes = append(nodes, start(t, newNode(t, optionsOn(t, network, id))))
		}
		ready(t, nodes...)
		for _, ck := range nodes {
			await.True(t, "three settled copies of each partition", func() bool {
				m := ck.Map()
				return !slices.ContainsFunc(m.Partitions, func(p topology.Partition) bool { return !topology.Settled(m, &p) || len(p.InSync) != 3 })
			})
		}
		for _, ck := range nodes {
			id := ck.GetMyNodeID()
			for i := range ck.Map().Partitions {
				p := &ck.Map().Partitions[i]
				if ck.IsPrimary(p) != (ck.GetPrimary(p).ID == id) || ck.IsReplica(p) == ck.IsPrimary(p) || len(ck.GetReplicas(p)) != 2 || len(ck.GetNodes(p)) != 3 {
					t.Fatalf("%s sees itself wrongly in %+v", id, p)
				}
			}
		}
	})
}

func TestBootstrapBesidePeersJoinsTheirCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		first := startReady(t, optionsOn(t, network, "node-1"))
		o := optionsOn(t, network, "node-2")
		o.Bootstrap = true
		second := startReady(t, o)
		if one, two := first.Map().ClusterUUID, second.Map().ClusterUUID; one != two {
			t.Errorf("two clusters: %s and %s", one, two)
		}
	})
}

func TestInterruptedFoundingIsFinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		ck := newNode(t, o)
		config, err := configWithDefaults(topology.Config{PartitionCount: 5})
		if err != nil {
			t.Fatal(err)
		}
		bootstrap := func(id *datadir.Identity) {
			id.Founder, id.ClusterUUID, id.Protocol, id.Config = true, "the-cluster", protocol.Latest, &config
		}
		if err := errors.Join(ck.node.Dir.Update(bootstrap), ck.Stop()); err != nil {
			t.Fatal(err)
		}
		o.Bootstrap = false
		ck = start(t, newNode(t, o))
		if m := ck.Map(); m.ClusterUUID != "the-cluster" || len(m.Partitions) != 5 {
			t.Errorf("founded %s with %d partitions", m.ClusterUUID, len(m.Partitions))
		}
	})
}
