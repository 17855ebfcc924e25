package partition

import (
	"slices"
	"testing"
	"time"
)

// forget restarts a node whose disk has lost the last n entries of its log.
func (s *story) forget(name string, n int) {
	s.t.Helper()
	a := s.node(name)
	a.disk.entries = slices.Clone(a.disk.entries[:len(a.disk.entries)-n])
	s.restart(name)
}

// The disk of A loses acknowledged writes. A is elected again before the other
// nodes notice its restart. B takes over, and no replica deletes anything.
func TestPrimaryThatForgotGivesWay(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.propose("A", "y")
	s.settle()
	s.forget("A", 2)
	s.elect("A")
	s.tell("A", "B", "C")
	s.settle()
	s.wantRole("A", Relinquished)
	if got := s.node("A").transfers; len(got) != 1 || got[0].To != storyMember("B") {
		t.Fatalf("A has transferred %+v, want B", got)
	}
	s.elect("B")
	s.tell("A", "B", "C")
	s.settle()
	s.wantRole("B", Serving)
	s.wantCommitted("B", "x", "y")
	s.wantLog("A", "1:", "1:x", "1:y", "3:")
	s.wantLog("C", "1:", "1:x", "1:y", "3:")
}

// After a power cut, no replica has been up to date since it started. The
// longest log decides which replica becomes the primary, not the election.
func TestFurthestLogWinsAfterAPowerCut(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.settle()
	s.forget("A", 1)
	s.restart("B")
	s.restart("C")
	s.elect("A")
	s.tell("A", "B")
	s.settle("C")
	s.wantRole("A", Surveying) // C may have more entries
	s.tell("C")
	s.pass(200 * time.Millisecond)
	s.wantRole("A", Relinquished)
	s.wantLog("B", "1:", "1:x")
	s.wantLog("C", "1:", "1:x")
}

// If all logs are equal, a restart does not change the primary.
func TestSurveyOfEqualLogs(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.settle()
	for _, name := range []string{"A", "B", "C"} {
		s.restart(name)
	}
	s.elect("A")
	s.tell("A", "B", "C")
	s.settle()
	s.wantRole("A", Serving)
	s.wantCommitted("A", "x")
}

// An absent member that cannot be removed may have the only complete log. The
// primary waits for it until the timeout has expired and a learner can replace
// it.
func TestSurveyWaitsForMembersThatAreAway(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.decide(func(v *View) { v.InSync, v.Absent = storyMembers("A", "B"), storyMembers("B") })
	s.tell("C")
	s.restart("A")
	s.elect("A")
	s.tell("A")
	s.pass(25*time.Second, "B")
	s.wantRole("A", Surveying)
	s.pass(10*time.Second, "B", "C")
	s.wantRole("A", Surveying)
	s.tell("C")
	s.pass(200*time.Millisecond, "B")
	if p := s.node("A").proposals; len(p) == 0 || p[0].Branch == nil || !p[0].Branch.Unconfirmed {
		t.Fatalf("A has proposed %+v, want an unconfirmed branch", p)
	}
	s.wantRole("A", Surveying)
	s.accept("A")
	s.tell("A")
	s.wantRole("A", Recovering)
}

// The disk of A has lost y. C stays away, and B returns late. B must not be
// removed before it has responded, because it has the only complete log.
func TestSurveyRemovesNoMemberBeforeAnAnswer(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "y")
	s.settle()
	s.forget("A", 1)
	s.restart("B")
	s.elect("A")
	s.decide(func(v *View) { v.Absent = storyMembers("B", "C") })
	s.tell("A")
	s.pass(5*time.Second, "B", "C")
	if p := s.node("A").proposals; len(p) > 0 {
		t.Fatalf("A has proposed %+v before anybody answered", p)
	}
	s.decide(func(v *View) { v.Absent = storyMembers("C") })
	s.tell("A", "B")
	s.pass(2*time.Second, "C")
	s.wantRole("A", Relinquished)
	s.wantLog("B", "1:", "1:y")
}

// The member with the longest log responds, but has no session. The control
// plane could not make it the primary.
func TestSurveyWaitsForASession(t *testing.T) {
	s := serving(t, "A", "B")
	s.propose("A", "y")
	s.settle()
	s.forget("A", 1)
	s.elect("A")
	s.decide(func(v *View) { v.Absent = storyMembers("B") })
	s.tell("A", "B")
	s.pass(2 * time.Second)
	s.wantRole("A", Surveying)
	s.decide(func(v *View) { v.Absent = nil })
	s.tell("A")
	s.pass(200 * time.Millisecond)
	s.wantRole("A", Relinquished)
}

// A replica that has been up to date since it started needs no survey.
func TestFailoverNeedsNoSurvey(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.settle()
	s.pass(200 * time.Millisecond)
	s.elect("B")
	s.tell("B", "C")
	s.sync("B")
	s.wantRole("B", Recovering)
}

// A replica detects that it has lost acknowledged entries, and reports it. It
// takes no part until it is assigned again. settle shows that no endless
// exchange of messages follows.
func TestReplicaThatForgotReportsIt(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.propose("A", "y")
	s.settle()
	s.forget("C", 2)
	s.tell("C")
	s.pass(200 * time.Millisecond)
	if s.node("C").lost == 0 {
		t.Fatal("C has not reported its loss")
	}
	s.wantLog("C", "1:")

	again := Member{Node: "C", Store: "disk-C", Incarnation: 2}
	s.decide(func(v *View) { v.Members[2], v.InSync = again, storyMembers("A", "B") })
	s.tell("A", "B", "C")
	s.settle()
	s.wantLog("C", "1:", "1:x", "1:y", "1:")
	if p := s.node("A").proposals; len(p) == 0 || !slices.Contains(p[len(p)-1].InSync, again) {
		t.Errorf("A has proposed %+v, want C again", p)
	}
}

// The disk of an in-sync member is from an earlier assignment. Its log may be
// long enough, but its data are different.
func TestDiskOfAnEarlierAssignment(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.restart("C")
	s.decide(func(v *View) {
		v.Members[2].Incarnation = 2
		v.InSync = v.Members
	})
	s.tell("A", "B", "C")
	if s.node("C").lost == 0 {
		t.Error("C has not reported its loss")
	}
}
