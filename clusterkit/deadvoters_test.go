package clusterkit_test

import (
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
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
					time.Sleep(10 * time.Second)
				}
				if got, want := awaitVoters(t, c, 3), []string{"node-3", "node-4", "node-5"}; !slices.Equal(got, want) {
					t.Errorf("the voters are %v, want %v", got, want)
				}
			})
		})
	}
}

func TestASpareNodeTakesTheVoteAfterACrashButNotDuringARestart(t *testing.T) {
	inCluster(t, patientCluster(6), func(t *testing.T, c *clustertest.Cluster) {
		before := awaitVoters(t, c, 5)
		restarted := c.Leader()
		c.Stop(restarted)
		time.Sleep(15 * time.Second)
		if got := awaitVoters(t, c, 5); !slices.Equal(got, before) {
			t.Errorf("a restart changes the voters from %v to %v", before, got)
		}
		c.Restart(restarted)
		c.WaitHealthy()

		crashed := c.Leader()
		c.Kill(crashed)
		time.Sleep(10 * time.Second)
		if got := votersSeenBy(t, c, c.Leader()); len(got) != 5 || slices.Contains(got, crashed) {
			t.Errorf("ten seconds after the crash of %s, the voters are %v", crashed, got)
		}
	})
}

func TestTwoStoppedVotersAreNoRollingRestart(t *testing.T) {
	inCluster(t, patientCluster(7), func(t *testing.T, c *clustertest.Cluster) {
		stopped := awaitVoters(t, c, 5)[:2]
		for _, id := range stopped {
			c.Stop(id)
		}
		time.Sleep(10 * time.Second)
		got := votersSeenBy(t, c, c.Leader())
		if len(got) != 5 || slices.Contains(got, stopped[0]) || slices.Contains(got, stopped[1]) {
			t.Errorf("ten seconds after the stop of %v, the voters are %v", stopped, got)
		}
	})
}
