package partition

import (
	"testing"
	"time"
)

func (s *story) wantBlocked(name, want string) {
	s.t.Helper()
	if got := s.node(name).r.Obstacle(); got != want {
		s.t.Errorf("%s is blocked by %q, want %q", name, got, want)
	}
}

func TestBlockedSaysWhatWritesWaitFor(t *testing.T) {
	s := newStory(t, "A", "B", "C")
	s.tell("A")
	s.wantBlocked("A", "the new primary is starting")
	s.sync("A")
	s.wantBlocked("A", "the new primary is waiting for the logs of B and C")
	s.tell("B", "C")
	s.pass(200 * time.Millisecond)
	s.wantBlocked("A", "")
	s.pass(10 * time.Second)
	s.wantBlocked("A", "")
	s.pass(2100*time.Millisecond, "B") // an idle peer is asked once a second
	s.wantBlocked("A", "the primary is receiving no acknowledgments from B, and is waiting for the control plane to change the in-sync set")
	s.accept("A")
	s.tell("A", "C")
	s.pass(2100*time.Millisecond, "B", "C")
	s.wantBlocked("A", "writes need 2 in-sync replicas, 1 left: the primary is receiving no acknowledgments from C")
	s.decide(func(v *View) { v.InSync = storyMembers("A") })
	s.tell("A")
	s.wantBlocked("A", "writes need 2 in-sync replicas, 1 left")
}

// A replica responds, but its disk never completes a write. The primary reports
// that writes wait for it.
func TestBlockedByAReplicaThatOnlyAnswers(t *testing.T) {
	s := serving(t, "A", "B")
	s.propose("A", "x")
	s.sync("A")
	s.take()
	for range 45 {
		s.now += 50 * time.Millisecond
		s.do("A", func(r *Replica) { r.Tick(s.now) })
		s.do("A", func(r *Replica) {
			r.Step(Message{Kind: AppendReply, Status: OK, From: storyMember("B"), To: storyMember("A"), Epoch: 1, Durable: 1})
		})
		s.take()
	}
	s.wantBlocked("A", "writes are waiting for B")
	if got := s.node("A").r.Blocked(); got != "" {
		t.Errorf("A reports at once that %s", got)
	}
	s.now += blockedAfter
	s.do("A", func(r *Replica) { r.Tick(s.now) })
	if got := s.node("A").r.Blocked(); got == "" {
		t.Error("A does not report that writes wait")
	}
}
