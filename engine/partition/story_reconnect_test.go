package partition

import (
	"fmt"
	"testing"
)

// C has acknowledged nothing in B's epoch. That does not mean that its log is empty.
func TestANewConnectionDoesNotResendTheWholeLog(t *testing.T) {
	s := serving(t, "A", "B", "C")
	for i := range 10 {
		s.propose("A", fmt.Sprint(i))
		s.settle()
	}
	end := s.node("C").r.Last()
	s.elect("B")
	s.tell("A", "B")
	s.settle("C")

	primary := s.node("B").r
	primary.Reconnected(storyMember("C"))
	if m, _, ok := primary.NextAppend(storyMember("C")); !ok || m.Prev.LSN < end.LSN {
		t.Errorf("B continues after %v, and the log of C ends at %v", m.Prev, end)
	}
}
