package clusters_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
)

// alive reports whether the map of a node shows another one as alive.
func alive(ck *clusterkit.ClusterKit, id string) bool { return ck.Map().Node(id).Alive }

// With a lease of a minute, only a proof can end a session in this test.
func TestAProofEndsOneSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 4, LeaseDuration: time.Minute},
			Options: func(o *clusterkit.Options) { o.ManagedReplication = true },
		})
		leader := c.Node(c.Leader())
		victim := otherThan(c, c.Leader())
		proof := inside(c.Node(victim)).Proof()
		report := func(proof companion.Proof) {
			t.Helper()
			if answer := inside(leader).ProcessEnded(t.Context(), companion.Report{Proof: proof}); !answer.Settled {
				t.Errorf("the leader has not settled the report: %+v", answer)
			}
		}
		forged := proof
		forged.Secret = inside(c.Node(victim)).Process // this one is public
		report(forged)
		if !alive(leader, victim) {
			t.Fatal("a session ended without the secret")
		}
		c.Kill(victim)
		report(proof)
		if alive(leader, victim) {
			t.Fatal("the session of a dead process continues")
		}
		c.Restart(victim)
		c.WaitReady(victim)
		report(proof)
		if !alive(leader, victim) {
			t.Error("a late report has ended the session of the next process")
		}
	})
}

func TestAProofReplacesTheLeader(t *testing.T) {
	inManagedCluster(t, fewPartitions(), func(t *testing.T, c *clustertest.Cluster) {
		old := c.Leader()
		proof := inside(c.Node(old)).Proof()
		if proof.Term == 0 {
			t.Fatal("the companion of the leader does not know its term")
		}
		next := c.Node(otherThan(c, old))
		term := raftOf(next).CurrentTerm()
		for what, wrong := range map[string]companion.Proof{
			"another term":                {Node: old, Secret: proof.Secret, Term: term - 1},
			"no secret":                   {Node: old, Term: term},
			"a process that did not lead": {Node: next.GetMyNodeID(), Secret: inside(next).Secret},
		} {
			if answer := inside(next).ProcessEnded(t.Context(), companion.Report{Proof: wrong, Stand: true}); answer != (companion.Answer{}) {
				t.Errorf("%s: the answer is %+v", what, answer)
			}
		}
		if now := raftOf(next).CurrentTerm(); now != term {
			t.Errorf("wrong reports caused an election: term %d follows %d", now, term)
		}
		if answer := inside(next).ProcessEnded(t.Context(), companion.Report{Proof: proof}); answer.Log == nil {
			t.Error("a follower does not offer to replace the dead leader")
		}
		c.Kill(old)
		for _, ck := range c.Nodes() { // like the companion, ask the follower with the longest log
			if inside(ck).LogEnd().Index > inside(next).LogEnd().Index {
				next = ck
			}
		}
		inside(next).ProcessEnded(t.Context(), companion.Report{Proof: proof, Stand: true})
		if leader := c.Leader(); leader != next.GetMyNodeID() {
			t.Errorf("%s leads, but %s was asked to stand for election", leader, next.GetMyNodeID())
		}
	})
}
