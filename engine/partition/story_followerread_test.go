package partition

import (
	"slices"
	"testing"
)

func (s *story) wantCompleteIn(name string, want uint64) {
	s.t.Helper()
	if got := s.node(name).r.CompleteIn(); got != want {
		s.t.Fatalf("%s is complete in epoch %d, want %d", name, got, want)
	}
}

func TestAFollowerIsCompleteOnlyAfterAMessageOfItsPrimary(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.wantCompleteIn("A", 0)
	s.wantCompleteIn("B", 1)
	s.restart("B")
	s.tell("B")
	s.wantCompleteIn("B", 0)
	s.propose("A", "x")
	s.settle()
	s.wantCompleteIn("B", 1)

	s.elect("C")
	s.tell("A", "B", "C")
	if s.node("B").r.CompleteIn() == 2 {
		t.Fatal("B is complete in an epoch whose log it has not seen")
	}
	s.settle()
	s.wantCompleteIn("B", 2)
}

// The acknowledgement that B has sent for y may still commit it, although B's disk has forgotten y.
func TestAFollowerIsNotCompleteBeforeTheEndOfThePrimarysLog(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.propose("A", "y")
	toB := slices.DeleteFunc(s.take(), func(m Message) bool { return m.To.Node != "B" })
	first, second := toB[0], toB[1]
	first.Hint = second.Hint // as for a message that has no room for y
	s.restart("B")
	s.tell("B")
	s.do("B", func(r *Replica) { r.Step(first) })
	s.wantCompleteIn("B", 0)
	s.do("B", func(r *Replica) { r.Step(second) })
	s.wantCompleteIn("B", 1)
}

func TestWritesWaitForADepartingCopy(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.decide(func(v *View) {
		v.Members, v.InSync, v.Departing = storyMembers("A", "B"), storyMembers("A", "B"), storyMembers("C")
	})
	s.tell("A", "B")
	s.propose("A", "x")
	s.settle("C")
	s.wantCommitted("A")

	s.view.Departing = nil // the version stays
	s.tell("A")
	s.wantCommitted("A", "x")
}

func TestANoticeCommitsOnAFollowerAndGetsNoAnswer(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.deliver("B", "C")
	s.sync("A", "B", "C")
	for _, m := range s.take() {
		s.node("A").r.Step(m)
	}
	notices := s.node("A").r.Drain().Notices
	if len(notices) != 2 {
		t.Fatalf("the notices are %+v", notices)
	}

	ofOtherEpoch := notices[0]
	ofOtherEpoch.Epoch++
	s.do("B", func(r *Replica) { r.Step(ofOtherEpoch) })
	s.wantCommitted("B")
	s.mail = notices
	s.deliver("B", "C")
	s.wantCommitted("B", "x")
	s.wantCommitted("C", "x")
	if answers := s.take(); len(answers) > 0 {
		t.Errorf("the notices have caused %+v", answers)
	}
}

func TestABarrierHoldsBackOnlyLaterEntries(t *testing.T) {
	s := serving(t, "A", "B", "C")
	a := s.node("A").r
	s.propose("A", "x")
	barrier := a.AddBarrier()
	s.propose("A", "y")
	s.pass(2 * stuckAfter * a.cfg.SilentAfter)
	s.wantCommitted("A", "x")
	s.wantLog("B", "1:", "1:x", "1:y")
	if a.Stuck() {
		t.Error("a partition that only waits for a barrier counts as stuck")
	}
	s.do("A", func(r *Replica) { r.RemoveBarrier(2, barrier) })
	s.wantCommitted("A", "x")
	s.do("A", func(r *Replica) { r.RemoveBarrier(1, barrier) })
	s.wantCommitted("A", "x", "y")
}
