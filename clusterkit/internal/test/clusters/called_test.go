package clusters_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const calledToken = "the-token-of-the-first-cluster"

// firstNode is a cluster whose node-1 always starts with Bootstrap, and without a JoinAddr.
type firstNode struct {
	*clustertest.Cluster
	t *testing.T
	// uuid is that of the original cluster.
	uuid string
	// change may change the options of each start.
	change func(*clusterkit.Options)
}

// withFirstNode runs a test on a healthy cluster. change may be nil.
func withFirstNode(t *testing.T, nodes int, change func(*clusterkit.Options), test func(*firstNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &firstNode{t: t, change: change}
		f.Cluster = clustertest.New(t, clustertest.Config{Nodes: nodes, Cluster: fourPartitions, Options: f.options})
		f.WaitHealthy()
		f.uuid = f.Map().ClusterUUID
		test(f)
	})
}

func (f *firstNode) options(o *clusterkit.Options) {
	if o.NodeID == "node-1" {
		o.Bootstrap = true
		o.JoinAddr = ""
	}
	if f.change != nil {
		f.change(o)
	}
}

func (f *firstNode) loseDisk() {
	f.Kill("node-1")
	f.Wipe("node-1")
}

// expectRejoined waits until node-1 is ready, which it must be in the original cluster.
func (f *firstNode) expectRejoined() {
	f.t.Helper()
	f.WaitReady()
	if got := f.Node("node-1").Map().ClusterUUID; got != f.uuid {
		f.t.Fatalf("node-1 is in cluster %s, want %s", got, f.uuid)
	}
	f.WaitHealthy()
}

// expectWaiting checks that node-1 runs, and stays without a cluster.
func (f *firstNode) expectWaiting() {
	f.t.Helper()
	<-time.After(20 * time.Second)
	ck := f.Node("node-1")
	if _, err := ck.GetPartition("key"); !errors.Is(err, clusterkit.ErrNotReady) || ck.Map() != nil || ck.Err() != nil {
		f.t.Fatalf("node-1 does not wait: its lookup returns %v, and its error is %v", err, ck.Err())
	}
}

// createSecondCluster lets node-1 lose its disk while the other two nodes are down.
func (f *firstNode) createSecondCluster() *clusterkit.ClusterKit {
	f.t.Helper()
	f.Kill("node-2")
	f.Kill("node-3")
	f.loseDisk()
	second := f.Restart("node-1")
	succeeds(f.t, second.SetMetadata(f.t.Context(), "written", "second"))
	return second
}

func withFirstToken(o *clusterkit.Options) {
	o.Token = calledToken
	o.Insecure = true // the test's own client has no certificate
}

func TestTheFirstNodeRejoinsAfterItHasLostItsDisk(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes   int
		absence time.Duration
		change  func(*clusterkit.Options)
	}{
		"at once":          {nodes: 3},
		"with a token":     {nodes: 3, change: withFirstToken},
		"without its vote": {nodes: 4, absence: 2 * time.Minute},
		"among 18 nodes":   {nodes: 18, absence: 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			if tt.absence > 0 {
				need.Time(t)
			}
			withFirstNode(t, tt.nodes, tt.change, func(f *firstNode) {
				f.loseDisk()
				<-time.After(tt.absence)
				f.Restart("node-1")
				f.expectRejoined()

				f.Stop("node-1")
				f.Restart("node-1")
				f.expectRejoined()
			})
		})
	}
}

func TestTheFirstNodeRejoinsAfterAPowerFailure(t *testing.T) {
	withFirstNode(t, 3, nil, func(f *firstNode) {
		f.UseTCPBackoff()
		f.PowerOff("node-1")
		f.Wipe("node-1")
		<-time.After(10 * time.Second)
		f.Restart("node-1")
		f.expectRejoined()
	})
}

func TestTheFirstNodeRemembersAClusterWithoutAQuorum(t *testing.T) {
	withFirstNode(t, 3, nil, func(f *firstNode) {
		f.Kill("node-3")
		f.loseDisk()
		f.Restart("node-1")
		f.expectWaiting()

		f.Kill("node-2")
		f.Kill("node-1")
		f.Restart("node-1")
		f.expectWaiting()

		f.Restart("node-2")
		f.Restart("node-3")
		f.expectRejoined()
	})
}

func TestTheFirstNodeWaitsIfItHasLostTheTokenToo(t *testing.T) {
	for name, token := range map[string]string{"a new token": "a-token-that-no-other-node-has", "no token": ""} {
		t.Run(name, func(t *testing.T) {
			withFirstNode(t, 3, withFirstToken, func(f *firstNode) {
				f.loseDisk()
				f.change = func(o *clusterkit.Options) { o.Token = token }
				f.Restart("node-1")
				f.expectWaiting()

				// A caller that proves nothing leaves no trace.
				f.Kill("node-2")
				f.Kill("node-3")
				f.Eventually("a new cluster", f.Node("node-1").HoldsLease)
			})
		})
	}
}

func TestASecondClusterStopsWhenTheFirstOneCalls(t *testing.T) {
	withFirstNode(t, 3, nil, func(f *firstNode) {
		second := f.createSecondCluster()
		dir := second.Options().DataDir
		f.Restart("node-2")
		f.Eventually("the end of node-1", func() bool { return second.Err() != nil })
		if err := second.Err(); !errors.Is(err, clusterkit.ErrSecondCluster) || !strings.Contains(err.Error(), f.uuid) || second.HoldsLease() {
			f.t.Fatalf("node-1 has ended with %v", err)
		}

		f.Kill("node-2")
		f.Kill("node-1")
		if err := f.TryRestart("node-1"); err == nil || err.Error() != second.Err().Error() {
			f.t.Fatalf("the restart returns %v", err)
		}

		succeeds(f.t, os.Remove(filepath.Join(dir, "clusterkit-called.json")))
		kept := f.Restart("node-1")
		f.WaitReady()
		if got := kept.Map().Metadata["written"]; got != "second" {
			f.t.Errorf("the second cluster has the metadata %q", got)
		}
	})
}

func TestASecondClusterDoesNotReturnBesideTheFirstOne(t *testing.T) {
	withFirstNode(t, 3, nil, func(f *firstNode) {
		f.createSecondCluster()
		f.Stop("node-1")
		f.Restart("node-2")
		f.Restart("node-3")
		f.Leader()
		if err := f.TryRestart("node-1"); !errors.Is(err, clusterkit.ErrSecondCluster) {
			f.t.Fatalf("the start returns %v", err)
		}
	})
}

func TestAClusterOfSeveralNodesOutlastsAStaleCaller(t *testing.T) {
	withFirstNode(t, 3, nil, func(f *firstNode) {
		second := f.createSecondCluster()
		joined := f.Add("node-4")
		f.WaitReady()
		f.change = func(o *clusterkit.Options) { o.JoinAddr = "" }
		f.Restart("node-2")
		f.Restart("node-3")
		f.Eventually("a warning", func() bool {
			return slices.ContainsFunc(second.Warnings(), func(w string) bool { return strings.Contains(w, "another cluster expects") })
		})
		succeeds(f.t, second.Err())
		succeeds(f.t, joined.SetMetadata(f.t.Context(), "written", "later"))
	})
}

func TestAnUnrelatedNodeMayTakeTheAddress(t *testing.T) {
	withFirstNode(t, 3, nil, func(f *firstNode) {
		f.loseDisk()
		f.change = func(o *clusterkit.Options) { o.NodeID = "unrelated" }
		unrelated := f.Restart("node-1")
		<-time.After(5 * time.Second)
		if !unrelated.HoldsLease() || unrelated.Map().ClusterUUID == f.uuid {
			f.t.Errorf("the node has no cluster of its own: %v", unrelated.Err())
		}
	})
}

func TestADecommissionedFirstNodeMayBeginAgain(t *testing.T) {
	withFirstNode(t, 4, nil, func(f *firstNode) {
		succeeds(f.t, f.Node("node-2").Decommission(f.t.Context(), "node-1"))
		f.loseDisk()
		<-time.After(time.Second)
		again := f.Restart("node-1")
		<-time.After(5 * time.Second)
		if !again.HoldsLease() || again.Map().ClusterUUID == f.uuid {
			f.t.Errorf("the node has no cluster of its own: %v", again.Err())
		}
	})
}

// The companions of a killed cluster report for a few seconds, and clients may use a wrong port.
func TestOnlyARunningNodeCanStopASingleNode(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*clusterkit.Options)
		path   string
	}{
		"a companion":                {path: companion.ReportCall.Path},
		"a caller without the token": {path: joining.AnnounceCall.Path, change: withFirstToken},
	} {
		t.Run(name, func(t *testing.T) {
			withFirstNode(t, 1, tt.change, func(f *firstNode) {
				caller := raftnode.NewGuestClient(transport.DialFunc(f.Dial), "ended")
				defer caller.Close()
				call := raftnode.NewControlCall[struct{}, struct{}](tt.path)
				if _, err := call.Call(f.t.Context(), caller, "node-1/lost@node-1:9001", struct{}{}); err == nil {
					f.t.Error("the call was served")
				}
				for _, scheme := range []string{"http", "https"} {
					client := http.Client{Transport: &http.Transport{DialContext: f.Dial}}
					if resp, err := client.Get(fmt.Sprintf("%s://node-1:9001%s", scheme, joining.AnnounceCall.Path)); err == nil {
						resp.Body.Close()
						f.t.Errorf("the Raft port serves %s", scheme)
					}
				}
				synctest.Wait()
				succeeds(f.t, f.Node("node-1").Err())
			})
		})
	}
}
