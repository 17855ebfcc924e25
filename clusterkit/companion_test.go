package clusterkit

import (
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// proofOf returns what the companion of a running node would send if the node ended.
func proofOf(ck *ClusterKit) companion.Proof { return ck.briefing().Proof }

// alive reports whether the map of a node shows another one as alive.
func alive(ck *ClusterKit, id string) bool { return ck.Map().Node(id).Alive }

// With a lease of a minute, only a proof can end a session in this test.
func longLease(o *Options) {
	managed(o)
	o.Config.LeaseDuration = time.Minute
}

func TestAProofEndsOneSession(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newTestCluster(t, Config{})
	c.edit = longLease
	c.start(withoutProbation, three...)
	c.ready(three...)
	c.electorate(3) // with two voters, the kill would end the majority
	leader := c.nodes[c.leader()]
	victim := "node-2"
	if leader.GetMyNodeID() == victim {
		victim = "node-3"
	}
	proof := proofOf(c.nodes[victim])
	report := func(proof companion.Proof) {
		t.Helper()
		if answer := leader.processEnded(t.Context(), companion.Report{Proof: proof}); !answer.Settled {
			t.Errorf("the leader has not settled the report: %+v", answer)
		}
	}
	forged := proof
	forged.Secret = c.nodes[victim].process // this one is public
	report(forged)
	if !alive(leader, victim) {
		t.Fatal("a session ended without the secret")
	}
	c.kill(victim)
	report(proof)
	if alive(leader, victim) {
		t.Fatal("the session of a dead process continues")
	}
	c.start(nil, victim)
	c.ready(victim)
	report(proof)
	if !alive(leader, victim) {
		t.Error("a late report has ended the session of the next process")
	}
}

func TestAProofReplacesTheLeader(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startThree(t, managed)
	old := c.leader()
	proof := proofOf(c.nodes[old])
	if proof.Term == 0 {
		t.Fatal("the companion of the leader does not know its term")
	}
	var next *ClusterKit
	for id, ck := range c.nodes {
		if id != old {
			next = ck
		}
	}
	term := next.addressBook.Raft.Load().CurrentTerm()
	for what, wrong := range map[string]companion.Proof{
		"another term":                {Node: old, Secret: proof.Secret, Term: term - 1},
		"no secret":                   {Node: old, Term: term},
		"a process that did not lead": {Node: next.GetMyNodeID(), Secret: next.secret},
	} {
		if answer := next.processEnded(t.Context(), companion.Report{Proof: wrong, Stand: true}); answer != (companion.Answer{}) {
			t.Errorf("%s: the answer is %+v", what, answer)
		}
	}
	if now := next.addressBook.Raft.Load().CurrentTerm(); now != term {
		t.Errorf("wrong reports caused an election: term %d follows %d", now, term)
	}
	if answer := next.processEnded(t.Context(), companion.Report{Proof: proof}); answer.Log == nil {
		t.Error("a follower does not offer to replace the dead leader")
	}
	c.kill(old)
	for id, ck := range c.nodes { // like the companion, ask the follower with the longest log
		if id != old && ck.logEnd().Index > next.logEnd().Index {
			next = ck
		}
	}
	next.processEnded(t.Context(), companion.Report{Proof: proof, Stand: true})
	if leader := c.leader(); leader != next.GetMyNodeID() {
		t.Errorf("%s leads, but %s was asked to stand for election", leader, next.GetMyNodeID())
	}
}
