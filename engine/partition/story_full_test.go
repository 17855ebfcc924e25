package partition

import (
	"slices"
	"testing"
	"time"
)

// A replica without disk space refuses data, so that the primary goes on without it. It
// returns when it has space.
func TestReplicaWithoutSpaceLeaves(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.node("C").r.SetFull(true)
	s.propose("A", "x")
	s.pass(1500 * time.Millisecond)
	if p := s.node("A").proposals; len(p) == 0 || !slices.Equal(p[0].InSync, storyMembers("A", "B")) {
		t.Fatalf("A has proposed %+v, want the set without C", p)
	}
	s.accept("A")
	s.tell("A", "B", "C")
	s.settle()
	s.wantCommitted("A", "x")
	s.wantLog("C", "1:")
	s.node("C").r.SetFull(false)
	s.pass(1500 * time.Millisecond)
	s.wantLog("C", "1:", "1:x", "1:")
}

// Nodes without disk space can still change the primary. The new one needs the entries
// that its predecessor has not committed.
func TestNewPrimaryOfReplicasWithoutSpace(t *testing.T) {
	s := serving(t, "A", "B")
	s.propose("A", "x")
	s.sync("A")
	s.node("B").r.SetFull(true)
	s.settle()
	s.wantLog("B", "1:")
	s.wantCommitted("A")
	s.elect("A")
	s.tell("A", "B")
	s.settle()
	s.wantRole("A", Serving)
	s.wantCommitted("A", "x")
	s.node("A").r.SetFull(true)
	s.elect("B")
	s.tell("A", "B")
	s.settle()
	s.wantRole("B", Serving)
}
