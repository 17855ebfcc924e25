package need

import (
	"fmt"
	"os"
	"runtime"
	"testing"
)

// recorder is a test that records how it ended.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Skip(args ...any) { r.end("skipped: " + fmt.Sprint(args...)) }

func (r *recorder) Fatalf(format string, args ...any) {
	r.end("failed: " + fmt.Sprintf(format, args...))
}

func (r *recorder) end(outcome string) {
	r.outcome = outcome
	runtime.Goexit()
}

func TestWhatIsMissingSkipsOrFails(t *testing.T) {
	absent := func(tb testing.TB) { Program(tb, "no-such-program") }
	for _, c := range []struct {
		noSkips string
		test    func(testing.TB)
		want    string
	}{
		{"", absent, "skipped: no-such-program is not installed"},
		{"0", func(tb testing.TB) { Met(tb, "no loop devices") }, "skipped: no loop devices"},
		{"1", absent, "failed: no-such-program is not installed, and CLUSTERKIT_NO_SKIPS=1 forbids skipping the test"},
		{"1", func(tb testing.TB) { Program(tb, os.Args[0]) }, "ran"},
		{"1", func(tb testing.TB) { Met(tb, "") }, "ran"},
	} {
		t.Setenv(noSkips, c.noSkips)
		r := &recorder{TB: t, outcome: "ran"}
		done := make(chan struct{})
		go func() {
			defer close(done)
			c.test(r)
		}()
		<-done
		if r.outcome != c.want {
			t.Errorf("with %s=%s: got %q, want %q", noSkips, c.noSkips, r.outcome, c.want)
		}
	}
}
