package nemesis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

func (f *fake) Recover(_ context.Context, survivors ...string) error {
	if slices.ContainsFunc(survivors, f.Running) {
		return fmt.Errorf("one of %v runs", survivors)
	}
	f.recovered = true
	return f.change("recover", map[string]bool{}, true, survivors...)
}

func (f *fake) CheckRecovered(_ context.Context, lost string) error {
	return f.change("check with", map[string]bool{}, true, lost)
}

func TestLostMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		windows, err := f.run(t.Context(), t, "lost-majority", 1)
		if err != nil || len(windows) != 1 || len(windows[0].Nodes) != 2 || !windows[0].Down {
			t.Fatalf("%+v, %v", windows, err)
		}
		lost := windows[0].Nodes
		left := slices.DeleteFunc(f.Nodes(), func(n string) bool { return slices.Contains(lost, n) })
		want := fmt.Sprintf("kill %[1]s %[2]s, stop %[3]s, recover %[3]s, start %[3]s, check with %[1]s, wipe %[1]s, wipe %[2]s, start %[1]s %[2]s", lost[0], lost[1], left[0])
		if got := strings.Join(f.acts, ", "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		if windows, err := newFake().run(t.Context(), t, "lost-majority+netem", 1); err != nil || windows[0].NotRun == "" {
			t.Errorf("together with another fault: %+v, %v", windows, err)
		}
	})
}
