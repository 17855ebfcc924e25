package partition

import (
	"testing"
	"time"
)

// A message from nowhere claims an epoch that the control plane has not reached. The
// members that receive it refuse their primary from then on. The control plane has to go
// past that epoch.
func TestForgedEpochBlocksNothing(t *testing.T) {
	const forged = 1 << 20
	for _, victim := range []string{"A", "B"} { // the primary and a replica
		s := serving(t, "A", "B", "C")
		s.propose("A", "x")
		s.settle()
		s.do(victim, func(r *Replica) {
			r.Step(Message{Kind: Append, From: storyMember("C"), To: storyMember(victim), Epoch: forged})
		})
		s.pass(2 * time.Second)
		s.wantRole("A", Follower)
		got := s.node("A").transfers
		if len(got) == 0 || got[0] != (Transfer{Epoch: 1, To: storyMember("A"), After: forged}) {
			t.Fatalf("forged for %s: A has requested %+v", victim, got)
		}
		s.decide(func(v *View) { v.Epoch = forged + 1 })
		s.tell("A", "B", "C")
		s.settle()
		s.wantRole("A", Serving)
		s.propose("A", "z")
		s.settle()
		s.wantCommitted("A", "x", "z")
	}
}

// A control plane on older disks can elect a replica for the very epoch that an earlier process has promised.
func TestReusedEpochBlocksNothing(t *testing.T) {
	s := serving(t, "A", "B")
	s.restart("A")
	s.tell("A")
	s.pass(2 * time.Second)
	s.wantRole("A", Follower)
	got := s.node("A").transfers
	if len(got) == 0 || got[0] != (Transfer{Epoch: 1, To: storyMember("A"), After: 1}) {
		t.Fatalf("A has requested %+v", got)
	}
}
