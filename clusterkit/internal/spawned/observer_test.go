package spawned

import (
	"database/sql"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestALargeProgramIsLookedAtRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		growLarge(t)
		app := NewApplication()
		watchIn(t, app, func() {})
		const took = 20 * time.Millisecond
		app.observer.timed(func() { <-time.After(took) })
		<-time.After(restFactor*took - time.Millisecond)
		if _, ok := app.observer.snapshotAfter(0, 0); ok {
			t.Error("the observer does not rest")
		}
		<-time.After(time.Millisecond)
		s, ok := app.observer.snapshotAfter(0, 0)
		if !ok {
			t.Error("the observer still rests")
		}
		if s.dump != nil {
			t.Error("the program was stopped for a dump")
		}
	})
}

func TestMoreConnectionsCauseNoDumpOfALargeProgram(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		growLarge(t)
		end := make(chan struct{})
		dumps := processLineage.orphans.dumps.Load()
		var pool *sql.DB
		w := watch(t, func() {
			pool = sql.OpenDB(noDatabase{})
			go copyPartitionData(end)
		})
		defer pool.Close()
		go startTracedPump(t.Context().Done())
		staysOpen(t, w)
		close(end)
		endsSoon(t, w)
		if processLineage.orphans.dumps.Load() != dumps {
			t.Error("the program was stopped for a dump")
		}
	})
}

// GODEBUG can take the stacks out of the profile. It stands for a release of Go that changes the format.
func TestNoWatchEndsIfTheRuntimeShowsTooLittle(t *testing.T) {
	const setting = "profstackdepth=1"
	if godebug, _ := os.LookupEnv("GODEBUG"); godebug != setting {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(cmd.Environ(), "GODEBUG="+setting)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v with %s:\n%s", err, runtime.Version(), out)
		}
		return
	}
	app := NewApplication()
	if app.Prepare() == nil {
		t.Error("the check passes")
	}
	if got := staysOpen(t, watchIn(t, app, func() {})); !strings.Contains(got.Doubt, "profstackdepth") {
		t.Errorf("the watch waits for %+v", got)
	}
}
