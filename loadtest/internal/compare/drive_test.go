package compare

import (
	"errors"
	"testing"
)

func TestOnlyRequestsOfTheMeasuredTimeMakeTheRate(t *testing.T) {
	refused := errors.New("refused")
	for countLast, measured := range map[bool]int{false: 10, true: 1010} {
		d := driver{countLast: countLast}
		requests := []caller{
			func() (int, error) { return 1, nil },
			func() (int, error) { d.measuring.Store(true); return 10, nil },
			func() (int, error) { return 100, refused },
			func() (int, error) { d.stopped.Store(true); return 1000, nil },
		}
		d.start([]caller{func() (int, error) {
			next := requests[0]
			requests = requests[1:]
			return next()
		}})
		got, _ := d.wait()
		if want := (counts{measured: measured, acknowledged: 1011, failed: 100, firstError: refused}); got != want {
			t.Errorf("countLast %v: %+v, want %+v", countLast, got, want)
		}
		if timed := d.tallies[0].micros.TotalCount(); timed != 2 {
			t.Errorf("countLast %v: %d requests were timed, want the measured one and the last", countLast, timed)
		}
	}
}
