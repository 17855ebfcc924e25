package clusters_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
)

// hookCall is one call of a hook: the node that it ran on, and its arguments.
type hookCall struct{ on, partition, from, to string }

// hookCalls records the hook calls of all nodes. After hold, hooks that copy
// data to their own node do not return until release.
type hookCalls struct {
	mu    sync.Mutex
	freed *sync.Cond
	held  bool
	calls []hookCall
}

func newHookCalls() *hookCalls {
	h := &hookCalls{}
	h.freed = sync.NewCond(&h.mu)
	return h
}

// record is a Prepare function for clustertest.
func (h *hookCalls) record(ck *clusterkit.ClusterKit) {
	on := ck.GetMyNodeID()
	ck.OnPartitionChange(func(partition string, from, to *clusterkit.Node) {
		call := hookCall{on: on, partition: partition, to: to.ID}
		if from != nil {
			call.from = from.ID
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.calls = append(h.calls, call)
		for h.held && from != nil && to.ID == on {
			h.freed.Wait()
		}
	})
}

// hold makes hooks wait until release, and deletes the recorded calls.
func (h *hookCalls) hold() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.held, h.calls = true, nil
}

func (h *hookCalls) release() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.held = false
	h.freed.Broadcast()
}

func (h *hookCalls) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = nil
}

// on returns the calls on a node.
func (h *hookCalls) on(node string) []hookCall {
	h.mu.Lock()
	defer h.mu.Unlock()
	var calls []hookCall
	for _, call := range h.calls {
		if call.on == node {
			calls = append(calls, call)
		}
	}
	return calls
}

// Nodes returns the nodes of the copies.
func Nodes(copies []clusterkit.Member) []string {
	nodes := make([]string, len(copies))
	for i, c := range copies {
		nodes[i] = c.Node
	}
	return nodes
}

// TestHooksFireWhenANodeDies kills one of four nodes with three copies of each
// partition. After clustertest.ReReplicationDelay, five seconds, its copies are
// made on the other nodes.
//
//	Before: partition-5 -> Node 1 (primary), Node 2 (replica), Node 3 (replica)
//	After:  partition-5 -> Node 2 (NEW primary), Node 3 (replica), Node 4 (NEW replica)
func TestHooksFireWhenANodeDies(t *testing.T) {
	hooks := newHookCalls()
	inCluster(t, clustertest.Config{Nodes: 4, Prepare: hooks.record}, func(t *testing.T, c *clustertest.Cluster) {
		before := c.Map()
		dead := before.Partitions[5].Primary
		hooks.hold()
		c.Kill(dead)
		c.WaitFor("new primaries, and a fourth node for each copy that was lost", func(m *clusterkit.Map) bool {
			for _, p := range m.Partitions {
				if _, stays := p.MemberOf(dead); stays || p.Primary == dead || len(p.Members) != 3 {
					return false
				}
			}
			return true
		})
		lost := make(map[string]string)
		for i, p := range c.Map().Partitions {
			was := before.Partitions[i]
			if _, had := was.MemberOf(dead); !had {
				continue
			}
			fourth := Nodes(p.Members)[slices.IndexFunc(p.Members, func(c clusterkit.Member) bool { return !was.IsMember(c) })]
			if !slices.Contains(Nodes(was.InSync), p.Primary) {
				t.Errorf("%s was on %v, and its new primary is %s", p.ID, Nodes(was.InSync), p.Primary)
			}
			lost[p.ID] = fourth
		}
		hooks.release()
		c.WaitHealthy()
		synctest.Wait()
		for _, node := range c.Nodes() {
			calls := hooks.on(node.GetMyNodeID())
			for _, call := range calls {
				had := Nodes(before.Partitions[indexOf(t, call.partition)].InSync)
				if call.to != lost[call.partition] || call.from == dead || !slices.Contains(had, call.from) {
					t.Errorf("%+v: %s was on %v and is to be copied to %s", call, call.partition, had, lost[call.partition])
				}
			}
			if len(calls) != len(lost) {
				t.Errorf("%d hooks fired on %s for the %d copies that were lost", len(calls), node.GetMyNodeID(), len(lost))
			}
		}
	})
}

// TestHooksFireWhenANodeJoins adds a fourth node to three, and copies move to
// it. Lookups do not return a copy before it is complete.
//
//   - partition-3 moves to Node 4 -> Copy from Node 1
//   - partition-7 moves to Node 4 -> Copy from Node 2
//   - partition-12 moves to Node 4 -> Copy from Node 3
func TestHooksFireWhenANodeJoins(t *testing.T) {
	hooks := newHookCalls()
	inCluster(t, clustertest.Config{Prepare: hooks.record}, func(t *testing.T, c *clustertest.Cluster) {
		before := c.Map()
		hooks.hold()
		c.Add("node-4")
		c.Eventually("hooks on node-4", func() bool { return len(hooks.on("node-4")) > 1 })
		for _, p := range c.Map().Partitions {
			if slices.Contains(Nodes(p.InSync), "node-4") || p.Primary == "node-4" {
				t.Errorf("%s points at a copy that was not made: %+v", p.ID, p)
			}
		}
		hooks.release()
		c.WaitHealthy()
		synctest.Wait()
		sources := make(map[string]bool)
		for _, call := range hooks.on("node-4") {
			was := before.Partitions[indexOf(t, call.partition)]
			if call.to != "node-4" || !slices.Contains(Nodes(was.InSync), call.from) {
				t.Errorf("%+v, and the data were on %v", call, Nodes(was.InSync))
			}
			sources[call.from] = true
		}
		if calls := hooks.on("node-4"); len(calls) != 12 || len(sources) < 2 {
			t.Errorf("%d hooks fired on node-4 for the 12 of 48 copies that are its share, with the sources %v", len(calls), slices.Sorted(maps.Keys(sources)))
		}
	})
}

func indexOf(t *testing.T, partition string) int {
	t.Helper()
	var index int
	if _, err := fmt.Sscanf(strings.TrimPrefix(partition, "partition-"), "%d", &index); err != nil {
		t.Fatalf("%q is no partition", partition)
	}
	return index
}

// A cluster in which all writes succeed is not reported as unavailable, however
// few copies it has.
func TestHealthOfSmallClusters(t *testing.T) {
	check := func(t *testing.T, c *clustertest.Cluster, want clusterkit.HealthStatus) {
		t.Helper()
		m := c.Map()
		if got := m.Health(); got.Status != want {
			t.Errorf("%d nodes run: %+v, want %s", len(c.Nodes()), got, want)
		}
		for i := range m.Partitions {
			if p := &m.Partitions[i]; !c.Node(p.Primary).IsPrimary(p) {
				t.Errorf("%d nodes run: %s takes no writes", len(c.Nodes()), p.ID)
			}
		}
	}
	inCluster(t, clustertest.Config{Nodes: 1}, func(t *testing.T, c *clustertest.Cluster) {
		check(t, c, clusterkit.Healthy)
	})
	inCluster(t, clustertest.Config{Cluster: clusterkit.Config{ReplicationFactor: 2}}, func(t *testing.T, c *clustertest.Cluster) {
		c.Kill("node-3")
		c.WaitFor("end of the session", func(m *clusterkit.Map) bool { return !m.Node("node-3").Alive })
		check(t, c, clusterkit.Degraded)
	})
}
