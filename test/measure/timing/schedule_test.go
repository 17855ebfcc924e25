package timing

import (
	"math"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestSchedule(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := schedule{rapid.Float64Range(10, 1e7).Draw(t, "rate"), time.Duration(rapid.Int64Range(0, int64(time.Minute)).Draw(t, "ramp"))}
		i := rapid.Uint64Range(0, 1e9).Draw(t, "i")
		at, next := s.at(i), s.at(i+1)
		if at < 0 || next < at {
			t.Fatalf("operation %d at %v, the next at %v", i, at, next)
		}
		if at >= s.ramp && math.Abs((next-at).Seconds()-1/s.rate) > 1e-6 {
			t.Fatalf("%v between two operations, at %v a second", next-at, s.rate)
		}
		const rounding = 2 * time.Microsecond
		if n := s.before(at - rounding); float64(n) > float64(i)+1 {
			t.Fatalf("%d operations before that of number %d", n, i)
		}
		if n := s.before(next + rounding); n < i+1 {
			t.Fatalf("%d operations after that of number %d", n, i)
		}
	})
}
