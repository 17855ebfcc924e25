package clusters_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// votersSeenBy returns the nodes that vote in Raft according to one node.
func votersSeenBy(t *testing.T, c *clustertest.Cluster, node string) (ids []string) {
	t.Helper()
	var raft struct {
		Servers []struct {
			ID    string
			Voter bool
		}
	}
	answer := httptest.NewRecorder()
	c.Node(node).Handler().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/consensus/stats", nil))
	if err := json.Unmarshal(answer.Body.Bytes(), &raft); err != nil {
		t.Fatal(err)
	}
	for _, s := range raft.Servers {
		if s.Voter {
			id, _, _ := strings.Cut(s.ID, "/")
			ids = append(ids, id)
		}
	}
	return ids
}

// TestNodesBeyondFiveReplaceLostVoters loses four of seven nodes. The cluster would not
// survive this if the first five nodes kept their votes.
func TestNodesBeyondFiveReplaceLostVoters(t *testing.T) {
	need.FullSpeed(t)
	config := clustertest.Config{Nodes: 7, Timeout: 5 * time.Minute}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		for range 4 {
			leader := c.Leader()
			var voters []string
			c.Eventually("five voters, as many of them up as there can be", func() bool {
				voters = votersSeenBy(t, c, leader)
				up := 0
				for _, node := range c.Nodes() {
					if slices.Contains(voters, node.GetMyNodeID()) {
						up++
					}
				}
				return len(voters) == 5 && up == min(5, len(c.Nodes()))
			})
			c.Kill(leader)
			c.WaitHealthy()
		}
	})
}

// If both removals passed, the last node would need the votes of the removed ones.
func TestTwoOfThreeVotersAreRemovedAtOnce(t *testing.T) {
	config := clustertest.Config{Nodes: 3, Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 1}}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		c.Eventually("all nodes vote", func() bool { return len(votersSeenBy(t, c, c.Leader())) == 3 })
		stays := c.Map().Partitions[0].Primary
		leaving := slices.DeleteFunc([]string{"node-1", "node-2", "node-3"}, func(id string) bool { return id == stays })
		var removals sync.WaitGroup
		for _, id := range leaving {
			removals.Go(func() {
				c.Eventually(id+" is removed", func() bool { return c.Node(stays).Remove(t.Context(), id) == nil })
			})
		}
		removals.Wait()
		c.Eventually("only one node votes", func() bool { return len(votersSeenBy(t, c, stays)) == 1 })
	})
}

// With four voters, the two nodes of zone a would be half of them.
func TestFourNodesSurviveTheLossOfTheirLargestZone(t *testing.T) {
	config := fewPartitions()
	config.Zones = []string{"a", "a", "b", "c"}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		first := c.Node("node-1")
		if warnings := control.Of(first).ClusterWarnings(); len(warnings) == 0 || !strings.Contains(warnings[0], "add a node in a third zone") {
			t.Errorf("with two zones, the warnings are %q", warnings)
		}
		c.Add("node-4")
		c.WaitHealthy()
		if voters := votersSeenBy(t, c, "node-1"); len(voters) != 3 {
			t.Errorf("the voters are %v", voters)
		}
		if warnings := strings.Join(control.Of(first).ClusterWarnings(), "\n"); strings.Contains(warnings, "would cause quorum loss") {
			t.Errorf("with three zones, the warnings are %q", warnings)
		}

		c.Kill("node-1")
		c.Kill("node-2")
		c.Eventually("a change without zone a", func() bool { return c.Node("node-3").SetMetadata(t.Context(), "zone a", "lost") == nil })
	})
}

func TestAVoteMovesToANewZone(t *testing.T) {
	config := fewPartitions()
	config.Nodes = 5
	config.Zones = []string{"a", "a", "a", "b", "b", "c"}
	inCluster(t, config, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Leader()
		c.Add("node-6")
		c.WaitHealthy()
		if voters := votersSeenBy(t, c, leader); len(voters) != 5 || !slices.Contains(voters, "node-6") || c.Leader() != leader {
			t.Errorf("the voters are %v, and the leader %s was %s before", voters, c.Leader(), leader)
		}

		for _, id := range []string{"node-1", "node-2", "node-3"} {
			c.Kill(id)
		}
		c.Eventually("a change without zone a", func() bool { return c.Node("node-6").SetMetadata(t.Context(), "zone a", "lost") == nil })
	})
}
