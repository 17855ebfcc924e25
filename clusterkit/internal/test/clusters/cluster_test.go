package clusters_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// three are the nodes of a default cluster.
var three = []string{"node-1", "node-2", "node-3"}

// fourPartitions makes a test cheaper, because each partition costs entries in Raft.
var fourPartitions = clusterkit.Config{PartitionCount: 4}

// fewPartitions configures three nodes with four partitions.
func fewPartitions() clustertest.Config { return clustertest.Config{Cluster: fourPartitions} }

// inCluster runs a test with a healthy cluster, in simulated time.
func inCluster(t *testing.T, config clustertest.Config, test func(t *testing.T, c *clustertest.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, config)
		c.WaitHealthy()
		test(t, c)
	})
}

// inManagedCluster is like inCluster, with [newManagedCluster].
func inManagedCluster(t *testing.T, config clustertest.Config, test func(t *testing.T, c *clustertest.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newManagedCluster(t, config)) })
}

// newManagedCluster returns a healthy cluster with ManagedReplication. From then on, no
// application changes its in-sync sets or hands its primaries over.
func newManagedCluster(t *testing.T, config clustertest.Config) *clustertest.Cluster {
	t.Helper()
	edit := config.Options
	config.Options = func(o *clusterkit.Options) {
		o.ManagedReplication = true
		o.ReReplicationDelay = clusterkit.DefaultReReplicationDelay
		if edit != nil {
			edit(o)
		}
	}
	c := clustertest.New(t, config)
	var applications sync.WaitGroup
	defer applications.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, ck := range c.Nodes() {
		applications.Go(func() { replicate(ctx, ck) })
	}
	c.WaitHealthy()
	return c
}

// replicate is the application of a node with ManagedReplication. Its copies
// are complete at once, and it hands primaries over when the map asks for it.
func replicate(ctx context.Context, ck *clusterkit.ClusterKit) {
	for m := range ck.Watch(ctx) {
		for _, p := range m.Partitions {
			if p.Primary != ck.GetMyNodeID() {
				continue
			}
			wanted, ready := m.CurrentMember(&p, p.Desired[0])
			switch {
			case len(p.InSync) < len(p.Members):
				_ = sleep.For(ctx, copyTime)
				_ = control.Of(ck).ProposeInSync(ctx, control.InSyncChange{Partition: p.Index, Epoch: p.Epoch, Version: p.Version, InSync: p.Members})
			case p.Desired[0] != p.Primary && ready && p.IsInSync(wanted) && m.Present(wanted):
				_ = ck.Transfer(ctx, clusterkit.TransferRequest{Partition: p.Index, Epoch: p.Epoch, From: p.Primary, To: p.Desired[0]})
			}
		}
	}
}

// copyTime is how long replicate takes for a copy, so that its hook is called first.
const copyTime = time.Millisecond

func kill(c *clustertest.Cluster, ids ...string) {
	for _, id := range ids {
		c.Kill(id)
	}
}

func restart(c *clustertest.Cluster, ids ...string) {
	for _, id := range ids {
		c.Restart(id)
	}
}

// otherThan returns the last running node that is not one of these.
func otherThan(c *clustertest.Cluster, ids ...string) string {
	for _, ck := range slices.Backward(c.Nodes()) {
		if id := ck.GetMyNodeID(); !slices.Contains(ids, id) {
			return id
		}
	}
	panic("there is no other node")
}

// waitSettled waits until every partition is on its planned nodes, with this number of in-sync
// copies, according to all nodes.
func waitSettled(c *clustertest.Cluster, copies int) {
	c.WaitFor(fmt.Sprint(copies, " settled copies of each partition"), func(m *clusterkit.Map) bool {
		return !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
			primary := m.Node(p.Primary)
			return !topology.Settled(m, &p) || len(p.InSync) != copies || primary == nil || !primary.Alive
		})
	})
}

// waitServedWithout waits until every partition has exactly one primary on another node,
// according to all other nodes.
func waitServedWithout(c *clustertest.Cluster, id string) {
	c.Eventually("a primary for every partition, without "+id, func() bool {
		for i := range c.Map().Partitions {
			primaries := 0
			for _, ck := range c.Nodes() {
				if ck.GetMyNodeID() == id {
					continue
				}
				p := &ck.Map().Partitions[i]
				if p.Primary == id {
					return false
				}
				if ck.IsPrimary(p) {
					primaries++
				}
			}
			if primaries != 1 {
				return false
			}
		}
		return true
	})
}

// waitDone waits until the node has stopped or is no longer part of its cluster.
func waitDone(c *clustertest.Cluster, ck *clusterkit.ClusterKit) {
	c.Eventually("the end of "+ck.GetMyNodeID(), func() bool { return isDone(ck) })
}

func isDone(ck *clusterkit.ClusterKit) bool {
	select {
	case <-ck.Done():
		return true
	default:
		return false
	}
}

// send sends a request to a node, and checks the response against openapi.json. header has
// pairs of names and values.
func send(t *testing.T, c *clustertest.Cluster, node, method, path, body string, header ...string) apitest.Answer {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+node+":8080"+path, strings.NewReader(body))
	succeeds(t, err)
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := c.HTTPClient().Do(req)
	succeeds(t, err)
	defer resp.Body.Close()
	return apitest.ReadAnswer(t, req, resp)
}

// ask sends a GET request for the path to a node.
func ask(t *testing.T, c *clustertest.Cluster, node, path string, header ...string) apitest.Answer {
	t.Helper()
	return send(t, c, node, http.MethodGet, path, "", header...)
}

func raftOf(ck *clusterkit.ClusterKit) *raft.Raft { return inside(ck).AddressBook.Raft.Load() }

// raftEnded reports whether Raft has shut down. Its State does not always tell, because a
// change of the role at that moment can replace Shutdown (hashicorp/raft 1.8.0). The node
// must not be the leader.
func raftEnded(r *raft.Raft) bool { return errors.Is(r.Barrier(0).Error(), raft.ErrRaftShutdown) }

func copyDir(t *testing.T, to, from string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}
