package clock

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/machine"
)

func TestEntriesMoveTheClockOnlyALittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(machine.Machine{})
		c.Observe(500)
		if c.Now() != 0 || c.IsSet() {
			t.Errorf("before the clock is set, it shows %d", c.Now())
		}
		c.apply(Decision{Time: 10 * Second}, monotonic(c.machine))
		for _, step := range [][2]uint64{{9000, 10_000}, {10_020, 10_020}, {15_000, 10_020}} {
			c.Observe(step[0])
			if c.Now() != step[1] || !c.IsSet() {
				t.Errorf("after an entry of %d: time %d", step[0], c.Now())
			}
		}
	})
}

func TestDamagedClockFileIsNotUsed(t *testing.T) {
	name, want := filepath.Join(t.TempDir(), "clock"), Record{Time: 1234}
	if err := recordFile(name).write(want); err != nil {
		t.Fatal(err)
	}
	if got, err := recordFile(name).read(); got != want || err != nil {
		t.Fatalf("read %v, %v", got, err)
	}
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, damaged := range [][]byte{nil, []byte("{}"), bytes.Replace(data, []byte("1234"), []byte("9234"), 1)} {
		if err := os.WriteFile(name, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := recordFile(name).read(); got.Time != 0 || err == nil {
			t.Errorf("%q: read %v, %v", damaged, got, err)
		}
	}
}

func BenchmarkClock(b *testing.B) {
	c := New(machine.Machine{})
	c.apply(Decision{Time: Second}, monotonic(c.machine))
	for b.Loop() {
		c.Observe(c.Now())
	}
}

func TestDayOffsetIgnoresSmallChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(machine.Machine{})
		for _, step := range [][2]int64{{0, 0}, {20, 0}, {-20, 0}, {5000, 5000}, {5010, 5000}, {-60, -60}} {
			const now = 100 * Second
			if c.apply(Decision{Time: now, Day: now + Micros(step[0])*Millisecond}, monotonic(c.machine)); c.DayOffset() != step[1] {
				t.Errorf("with a difference of %d ms, the offset is %d, want %d", step[0], c.DayOffset(), step[1])
			}
		}
	})
}
