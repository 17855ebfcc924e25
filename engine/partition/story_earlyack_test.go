package partition

import (
	"testing"
	"time"
)

// proposeForEarlyAcks appends data on A, and returns a function that reports whether it was received.
func (s *story) proposeForEarlyAcks(data string) (received func() bool) {
	s.t.Helper()
	var at Position
	s.do("A", func(r *Replica) {
		var err error
		if at, err = r.Propose([]byte(data)); err != nil {
			s.t.Fatal(err)
		}
		r.WantEarlyAcks(at.LSN)
	})
	return func() bool { return s.node("A").r.Received() >= at.LSN }
}

// No disk has the entry when A crashes.
func TestReceivedEntrySurvivesItsPrimary(t *testing.T) {
	for _, elected := range []string{"A", "B", "C"} {
		s := serving(t, "A", "B", "C")
		received := s.proposeForEarlyAcks("x")
		s.deliver("B")
		if s.deliver("A"); received() {
			t.Fatal("it counts as received before C has it")
		}
		s.deliver("C")
		if s.deliver("A"); !received() {
			t.Fatal("it does not count as received")
		}
		s.wantCommitted("A")
		s.restart("A")
		s.elect(elected)
		s.tell("A", "B", "C")
		s.settle()
		if transfers := s.node("A").transfers; len(transfers) > 0 {
			elected = transfers[0].To.Node
			s.elect(elected)
			s.tell("A", "B", "C")
			s.settle()
		}
		s.wantRole(elected, Serving)
		s.wantCommitted(elected, "x")
	}
}

func TestOnlyCopyNeedsItsDisk(t *testing.T) {
	s := newStory(t, "A")
	s.view.MinInSync = 1
	s.tell("A")
	s.settle()
	received := s.proposeForEarlyAcks("x")
	if received() {
		t.Error("it counts as received in the memory of the primary")
	}
	if s.sync("A"); !received() {
		t.Error("it does not count on the disk")
	}
}

func TestFollowersAreHurriedWhenThePrimaryHasWritten(t *testing.T) {
	s := serving(t, "A", "B")
	s.proposeForEarlyAcks("x")
	if mail := s.take(); len(mail) != 1 || !mail[0].AsksEarlyAck() {
		t.Fatalf("the entry is sent as %+v", mail)
	}
	s.sync("A")
	if mail := s.take(); len(mail) != 1 || mail[0].AsksEarlyAck() {
		t.Fatalf("after its write, A sends %+v", mail)
	}
}

func TestEarlyAcksDoNotHideAStalledDisk(t *testing.T) {
	s := serving(t, "A", "B", "C")
	for end := s.now + time.Minute; len(s.node("A").proposals) == 0; s.now += 50 * time.Millisecond {
		if s.now > end {
			t.Fatal("C stays in sync")
		}
		if s.node("A").r.Writable() {
			s.proposeForEarlyAcks("x")
		}
		s.do("A", func(r *Replica) { r.Tick(s.now) })
		s.deliver("B", "C")
		s.sync("A", "B")
		s.deliver("A")
	}
}
