package clusterview

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

type answer string

func (a answer) Error() string { return string(a) }

func TestAnAnswerIsTheCauseUntilItsNodeIsGone(t *testing.T) {
	unavailable := answer("unavailable")
	refused := &net.OpError{Op: "dial", Err: errors.New("refused")}
	s := BeginStall[answer]()
	for i, step := range []struct {
		endpoint  string
		err, want error
	}{
		{"a", refused, refused},
		{"b", unavailable, unavailable},
		{"a", io.EOF, unavailable},
		{"b", refused, refused},
	} {
		if s.Add(step.endpoint, step.err); !errors.Is(s.Cause, step.want) {
			t.Errorf("step %d: the cause is %v, want %v", i, s.Cause, step.want)
		}
	}
}

func TestLongWorkIsNoStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := BeginStall[answer]()
		for _, attempt := range []time.Duration{time.Second, time.Hour} {
			<-time.After(attempt)
			s.Add("a", io.EOF)
		}
		if want := time.Second + maxAttempt; s.Duration != want {
			t.Errorf("stalled for %v, want %v", s.Duration, want)
		}
	})
}
