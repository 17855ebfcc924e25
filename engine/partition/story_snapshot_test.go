package partition

import (
	"fmt"
	"testing"
	"time"
)

// store tells a node that all committed entries are in its storage, and that
// its log now starts at first.
func (s *story) store(name string, first uint64) {
	a := s.node(name)
	a.applied = a.committed[len(a.committed)-1].Position()
	a.retained = first
	s.do(name, func(r *Replica) {
		r.Applied(a.applied.LSN)
		r.Retained(first)
	})
}

// truncatedLog returns a story in which the logs of A and B start at LSN 9, and
// C has no data.
func truncatedLog(t *testing.T) *story {
	s := serving(t, "A", "B", "C")
	s.pass(1500*time.Millisecond, "C")
	s.accept("A")
	s.tell("A", "B")
	for i := range 10 {
		s.propose("A", fmt.Sprint(i))
		s.settle("C")
	}
	s.pass(200*time.Millisecond, "C")
	s.store("A", 9)
	s.store("B", 9)
	c := s.node("C")
	c.disk, c.unsynced = disk{}, nil
	s.restart("C")
	return s
}

// load installs the snapshot of one node on another.
func (s *story) load(name, from string) {
	a, source := s.node(name), s.node(from)
	a.snapshot = nil
	a.applied = source.applied
	s.do(name, func(r *Replica) { r.SnapshotLoaded(source.applied) })
}

func TestSnapshotWhenTheLogIsGone(t *testing.T) {
	s := truncatedLog(t)
	s.tell("C")
	s.node("A").r.Reconnected(storyMember("C"))
	s.pass(300 * time.Millisecond)
	c := s.node("C")
	if c.snapshot == nil || *c.snapshot != storyMember("A") {
		t.Fatalf("C fetches from %v, want A", c.snapshot)
	}
	s.propose("A", "meanwhile") // C receives this entry by log
	s.settle()
	s.wantLog("C") // the log is about to be replaced, so nothing is appended
	s.load("C", "A")
	s.pass(300 * time.Millisecond)
	s.wantLog("C", "1:meanwhile", "1:")
	s.wantCommitted("C", "meanwhile")
	s.restart("C")
	if got, want := s.node("C").r.Last(), s.node("A").r.Last(); got != want {
		t.Errorf("after a restart C is at %v, A at %v", got, want)
	}
	s.accept("A") // C joins the in-sync set
}

// A copy replaces the data first, and then the log. After a crash in between,
// the log ends before the data.
func TestCrashBetweenSnapshotAndLog(t *testing.T) {
	s := truncatedLog(t)
	s.tell("C")
	s.node("A").r.Reconnected(storyMember("C"))
	s.pass(300 * time.Millisecond)
	s.load("C", "A")
	if len(s.node("C").unsynced) == 0 {
		t.Fatal("C does not begin its log anew")
	}
	s.restart("C")
	s.tell("C")
	s.node("A").r.Reconnected(storyMember("C"))
	s.propose("A", "more")
	s.pass(300 * time.Millisecond)
	s.wantCommitted("C", "more")
	s.wantLog("C", "1:more", "1:")
}

// Entries that were committed during the copy would reach the storage out of
// order.
func TestNothingIsCommittedDuringASnapshot(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.decide(func(v *View) { v.InSync = storyMembers("A", "B") })
	s.tell("A", "B", "C")
	s.propose("A", "x")
	s.sync("A")
	s.deliver("C")
	behind := Message{Kind: Behind, From: storyMember("A"), To: storyMember("C"), Epoch: 1, Prev: Position{1, 50}}
	mark := Message{Kind: Append, From: storyMember("A"), To: storyMember("C"), Epoch: 1, Prev: Position{1, 2}, Commit: 2}
	s.do("C", func(r *Replica) {
		r.Step(mark)
		r.Step(behind)
	})
	s.sync("C")
	s.wantCommitted("C")
	s.do("C", func(r *Replica) { r.SnapshotFailed() })
	s.wantCommitted("C", "x")
}

func TestSnapshotThatFailsIsAskedForAgain(t *testing.T) {
	s := truncatedLog(t)
	s.tell("C")
	s.node("A").r.Reconnected(storyMember("C"))
	s.pass(300 * time.Millisecond)
	c := s.node("C")
	c.snapshot = nil
	s.pass(time.Second)
	if c.snapshot != nil {
		t.Fatal("C fetches twice at once")
	}
	s.do("C", func(r *Replica) { r.SnapshotFailed() })
	s.pass(300 * time.Millisecond)
	if c.snapshot == nil {
		t.Error("C does not try again")
	}
}

// A member of the in-sync set never deletes its log. It may be the last one
// with an acknowledged write.
func TestInSyncMemberKeepsItsLog(t *testing.T) {
	s := serving(t, "A", "B", "C")
	s.propose("A", "x")
	s.settle()
	before := s.log("C")
	s.do("C", func(r *Replica) {
		r.Step(Message{Kind: Behind, From: storyMember("A"), To: storyMember("C"), Epoch: 1, Prev: Position{1, 100}})
	})
	if s.node("C").snapshot != nil {
		t.Error("C fetches a snapshot")
	}
	s.wantLog("C", before...)
}

// If min-in-sync is the number of copies, only this report takes C out of the in-sync set.
func TestInSyncMemberThatIsBehindReportsItsLoss(t *testing.T) {
	s := serving(t, "A", "B", "C")
	for reports, reliedOn := range []uint64{0, 100} {
		s.do("C", func(r *Replica) {
			r.Step(Message{Kind: Behind, From: storyMember("A"), To: storyMember("C"), Epoch: 1, Prev: Position{1, 100}, Durable: reliedOn})
		})
		if got := s.node("C").lost; got != reports {
			t.Errorf("A relies on %d entries, and C has reported %d losses", reliedOn, got)
		}
	}
}

// The primary is wrong: B does have the entry at which the primary's log
// starts.
func TestPeerThatIsNotBehindSaysSo(t *testing.T) {
	s := truncatedLog(t)
	s.do("B", func(r *Replica) {
		r.Step(Message{Kind: Behind, From: storyMember("A"), To: storyMember("B"), Epoch: 1, Prev: Position{1, 8}})
	})
	got := s.answers("B", Mismatch)
	if len(got) != 1 || got[0].Hint != s.node("B").r.Last() {
		t.Errorf("B has answered %+v, want its end", got)
	}
}

// Entries that are no longer in memory are read from the disk.
func TestPeerThatLagsIsServedFromTheDisk(t *testing.T) {
	s := truncatedLog(t)
	a := s.node("A")
	a.retained = 1
	s.restart("A") // after a restart, stored entries are not in memory
	s.elect("A")
	s.tell("A", "B", "C")
	s.settle()
	s.pass(300 * time.Millisecond)
	s.wantRole("A", Serving)
	if s.node("C").snapshot != nil {
		t.Error("C fetches a snapshot although the log is there")
	}
	s.wantLog("C", s.log("A")...)
	s.wantCommitted("C", "0", "1", "2", "3", "4", "5", "6", "7", "8", "9")
}

// fetchingSnapshot returns a story in which C fetches a snapshot from A.
func fetchingSnapshot(t *testing.T) *story {
	s := truncatedLog(t)
	s.tell("C")
	s.node("A").r.Reconnected(storyMember("C"))
	s.pass(300 * time.Millisecond)
	return s
}

func TestALearnerContinuesAfterItsSnapshotWithoutAHeartbeat(t *testing.T) {
	s := fetchingSnapshot(t)
	s.load("C", "A")
	s.settle()
	s.accept("A") // C joins the in-sync set
}

func TestASecondResponseToBehindDoesNotMoveTheProbe(t *testing.T) {
	s := fetchingSnapshot(t)
	s.load("C", "A")
	s.sync("C")
	response := s.answers("C", Mismatch)[0]
	primary := s.node("A").r
	primary.Step(response)
	primary.Step(response)
	if got, want := primary.peer(storyMember("C")).next, response.Hint.LSN+1; got != want {
		t.Errorf("the primary continues at %d, want %d", got, want)
	}
}
