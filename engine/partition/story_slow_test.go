package partition

import (
	"testing"
	"time"
)

func (s *story) setSlow(nodes ...string) {
	for _, a := range s.nodes {
		s.do(a.name, func(r *Replica) { r.SetSlow(nodes) })
	}
}

// follow lets time pass, and accepts each proposal of a primary. It checks the in-sync set at
// the end.
func (s *story) follow(primary string, d time.Duration, want string, off ...string) {
	s.t.Helper()
	for end := s.now + d; s.now < end; {
		s.pass(50*time.Millisecond, off...)
		if a := s.node(primary); len(a.proposals) > 0 {
			s.accept(primary)
			a.proposals = nil
			for _, n := range s.nodes {
				s.tell(n.name)
			}
		}
	}
	got := ""
	for _, m := range s.view.InSync {
		got += m.Node
	}
	if got != want {
		s.t.Fatalf("in sync are %s, want %s", got, want)
	}
}

func TestSlowReplicaFollowsOutsideTheInSyncSet(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.pass(2 * time.Second)
	s.setSlow("C")
	if s.node("A").r.NextTick() != 0 {
		t.Error("the primary rests although it has a slow member")
	}
	s.follow("A", 5*time.Second, "AB")
	s.propose("A", "x")
	s.deliver("B", "C")
	s.sync("A", "B")
	s.deliver("A")
	s.wantCommitted("A", "x")
	s.follow("A", time.Second, "AB")
	s.wantCommitted("C", "x")
	s.setSlow()
	s.follow("A", time.Second, "ABC")
}

func TestSlowReplicaReturnsWhileAnotherIsSilent(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.setSlow("C")
	s.follow("A", time.Minute, "AB")
	s.propose("A", "x")
	s.follow("A", 1300*time.Millisecond, "AC", "B")
	s.wantCommitted("A", "x")
	s.follow("A", time.Second, "AB")
}

func TestSlowReplicaReturnsAfterAFailover(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.setSlow("C")
	s.follow("A", time.Second, "AB")
	s.elect("B")
	s.view.Absent = storyMembers("A")
	s.tell("B", "C")
	s.follow("B", 300*time.Millisecond, "BC", "A")
	s.wantRole("B", Serving)
}

func TestSlowMembersLeaveOnlyIfWritesGetFaster(t *testing.T) {
	for _, tt := range []struct {
		members, slow []string
		want          string
	}{
		{[]string{"A", "B"}, []string{"B"}, "AB"},
		{[]string{"A", "B", "C"}, []string{"B", "C"}, "ABC"},
		{[]string{"A", "B", "C", "D"}, []string{"A", "B"}, "ABCD"},
		{[]string{"A", "B", "C", "D"}, []string{"B", "C"}, "AD"},
	} {
		s := serving(t, tt.members...)
		s.setSlow(tt.slow...)
		s.follow("A", 3*time.Second, tt.want)
	}
}

func TestSlowPrimaryHandsOverAlthoughItsDiskHangs(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.setSlow("A")
	s.propose("A", "x")
	s.do("A", func(r *Replica) { r.HandOver(storyMember("B"), time.Second) })
	s.wantBlocked("A", "the primary role is being transferred to B")
	s.pass(1100*time.Millisecond, "A")
	s.wantRole("A", Relinquished)
	s.wantCommitted("A")
}
