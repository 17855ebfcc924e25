package clusters_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// patientCluster has few partitions, and waits an hour before it re-replicates.
func patientCluster(nodes int) clustertest.Config {
	return clustertest.Config{
		Nodes:   nodes,
		Cluster: clusterkit.Config{PartitionCount: 2},
		Options: func(o *clusterkit.Options) { o.ReReplicationDelay = time.Hour },
	}
}

// awaitVoters waits until the leader has this number of voters, and returns them sorted.
func awaitVoters(t *testing.T, c *clustertest.Cluster, count int) (voters []string) {
	t.Helper()
	c.Eventually("all votes to be given", func() bool {
		voters = votersSeenBy(t, c, c.Leader())
		return len(voters) == count
	})
	slices.Sort(voters)
	return voters
}

// awaitReplacement waits ten seconds until this number of nodes vote, and none of those that are gone.
func awaitReplacement(t *testing.T, c *clustertest.Cluster, count int, gone ...string) {
	t.Helper()
	await.Within(t, 10*time.Second, fmt.Sprint("the replacement of ", gone), func() error {
		voters := votersSeenBy(t, c, c.Leader())
		if len(voters) != count || slices.ContainsFunc(gone, func(id string) bool { return slices.Contains(voters, id) }) {
			return fmt.Errorf("the voters are %v", voters)
		}
		return nil
	})
}

func TestTwoNodesAreReplacedUnderNewIDs(t *testing.T) {
	for name, end := range map[string]func(*clustertest.Cluster, string){
		"killed":  (*clustertest.Cluster).Kill,
		"stopped": (*clustertest.Cluster).Stop,
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, patientCluster(3), func(t *testing.T, c *clustertest.Cluster) {
				awaitVoters(t, c, 3)
				for _, replacement := range [][2]string{{"node-1", "node-4"}, {"node-2", "node-5"}} {
					end(c, replacement[0])
					c.Add(replacement[1])
					awaitReplacement(t, c, 3, replacement[0])
				}
			})
		})
	}
}

// With four voters, the second stop would cost the quorum.
func TestTwoNodesStopAfterANewOneHasJoined(t *testing.T) {
	inCluster(t, patientCluster(3), func(t *testing.T, c *clustertest.Cluster) {
		c.Add("node-4")
		awaitVoters(t, c, 4)
		c.Stop("node-1")
		awaitReplacement(t, c, 3, "node-1")
		c.Stop("node-2")
		c.Add("node-5")
		awaitReplacement(t, c, 3, "node-2")
	})
}

func TestFourVotersKeepTheirQuorumInASlowRollingRestart(t *testing.T) {
	inCluster(t, patientCluster(4), func(t *testing.T, c *clustertest.Cluster) {
		for _, id := range awaitVoters(t, c, 4) {
			c.Stop(id)
			awaitReplacement(t, c, 3, id)
			c.Restart(id)
		}
		awaitVoters(t, c, 4)
	})
}

func TestASpareNodeTakesTheVoteAfterACrashButNotDuringARestart(t *testing.T) {
	inCluster(t, patientCluster(6), func(t *testing.T, c *clustertest.Cluster) {
		before := awaitVoters(t, c, 5)
		restarted := c.Leader()
		c.Stop(restarted)
		_ = sleep.For(t.Context(), 15*time.Second) // a slow restart, on virtual time
		if got := awaitVoters(t, c, 5); !slices.Equal(got, before) {
			t.Errorf("a restart changes the voters from %v to %v", before, got)
		}
		c.Restart(restarted)
		c.WaitHealthy()

		crashed := c.Leader()
		c.Kill(crashed)
		awaitReplacement(t, c, 5, crashed)
	})
}

func TestTwoStoppedVotersAreNoRollingRestart(t *testing.T) {
	inCluster(t, patientCluster(7), func(t *testing.T, c *clustertest.Cluster) {
		stopped := awaitVoters(t, c, 5)[:2]
		for _, id := range stopped {
			c.Stop(id)
		}
		awaitReplacement(t, c, 5, stopped...)
	})
}
