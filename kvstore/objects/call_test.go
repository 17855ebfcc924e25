package objects

import (
	"slices"
	"testing"
	"time"
)

func TestAZeroCallWorksInAUnitTest(t *testing.T) {
	b, c := newBank(t), &Call{}
	if now := c.Now(); time.Since(now).Abs() > time.Minute || !c.Now().Equal(now) {
		t.Errorf("the time is %v, and then %v", now, c.Now())
	}
	if c.Exists() || c.Context().Err() != nil {
		t.Errorf("the object exists, or the context has ended: %v", c.Context().Err())
	}
	c.Create()
	c.Delete()
	b.add.Schedule(c, time.Hour, c.ID(), 5)
	b.do.Schedule(c, time.Minute, "bob", "another method")
	b.add.Schedule(c, 0, "bob", -5)
	got, err := b.add.Scheduled(c)
	if want := []Timer[int]{{time.Hour, "unnamed", 5}, {0, "bob", -5}}; !slices.Equal(got, want) {
		t.Errorf("the timers are %v, %v, want %v", got, err, want)
	}
	expectError(t, errorOf(b.add.Call(c.Context(), "bob", 1)), ErrUnavailable, "not open")
	b.add.Schedule(c, 0, "", 1)
	expectError(t, errorOf(b.add.Scheduled(c)), ErrInvalid, "id: must not be empty")
}

func TestNewCallHasItsIDAndTime(t *testing.T) {
	noon := time.Date(2030, 1, 1, 12, 0, 0, 1, time.UTC)
	if c := NewCall("ann", noon); c.ID() != "ann" || !c.Now().Equal(noon) {
		t.Errorf("the call is for %q at %v", c.ID(), c.Now())
	}
}
