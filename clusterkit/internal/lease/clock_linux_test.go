package lease

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The clock reading must lie between two readings of the ordinary system call,
// one before and one after it, but for its stated error.
func TestSystemClockReadsBootTime(t *testing.T) {
	bootTime := func() time.Duration {
		var now unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
			t.Fatal(err)
		}
		return time.Duration(now.Nano())
	}
	for range 1000 {
		before := bootTime()
		now := SystemClock{}.Now()
		if after := bootTime(); now < before-reuse || now > after+reuse {
			t.Fatalf("it reads %s between %s and %s", now, before, after)
		}
	}
	if n := testing.AllocsPerRun(100, func() { SystemClock{}.Now() }); n != 0 {
		t.Fatalf("a reading allocates %v times", n)
	}
}

func TestReadingIsNotReusedAfterASuspension(t *testing.T) {
	start := time.Now()
	r := &reading{start, 0, time.Hour}
	const soon = reuse / 10
	for name, c := range map[string]struct {
		passed, byDay time.Duration
		reused        bool
	}{
		"fresh":                 {soon, soon, true},
		"old":                   {reuse, reuse, false},
		"suspended":             {soon, time.Minute, false},
		"day set back":          {soon, -time.Minute, false},
		"old, and day set back": {time.Minute, soon, false},
		"taken later":           {-soon, -soon, false},
	} {
		if boot, ok := r.advance(start.Add(c.passed), int64(c.byDay)); ok != c.reused || ok && boot != time.Hour+c.passed {
			t.Errorf("%s: %s, %v", name, boot, ok)
		}
	}
}
