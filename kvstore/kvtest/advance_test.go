package kvtest_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/kvstore/objects"
)

// diary has the times of the calls of an object.
type diary struct{ Times []time.Time }

// hop asks a diary to note the time, and to pass the call on after a delay.
type hop struct {
	Delay time.Duration
	// Path has the diaries that follow. With Forever, the diary calls itself.
	Path    []string
	Forever bool
}

// All tests share one App, like those of a program do.
var (
	app      = objects.NewApp()
	diaries  = objects.Define[diary](app, "diary")
	note     *objects.Func[hop, objects.None]
	failures atomic.Int64
)

// The calls of these diaries fail, panic, and do not return.
const broken, panicking, hanging = "broken", "panicking", "hanging"

func init() {
	note = objects.Method(diaries, "note", func(c *objects.Call, d *diary, h hop) (objects.None, error) {
		d.Times = append(d.Times, c.Now())
		switch {
		case c.ID() == broken:
			failures.Add(1)
			return objects.None{}, errors.New("the diary is broken")
		case c.ID() == panicking:
			panic("no ink")
		case c.ID() == hanging:
			<-c.Context().Done()
		case h.Forever:
			note.Schedule(c, h.Delay, c.ID(), h)
		case len(h.Path) > 0:
			note.Schedule(c, h.Delay, h.Path[0], hop{Delay: h.Delay, Path: h.Path[1:]})
		}
		return objects.None{}, nil
	})
}

func begin(t *testing.T, id string, h hop) {
	t.Helper()
	_, err := note.Call(t.Context(), id, h)
	must(t, err)
}

// expectTimes checks the times in a diary, counted from the first one.
func expectTimes(t *testing.T, id string, count int, interval, tolerance time.Duration) {
	t.Helper()
	d, err := diaries.Get(t.Context(), id)
	if err != nil || len(d.Times) != count {
		t.Fatalf("%s has %d times, %v, want %d: %v", id, len(d.Times), err, count, d.Times)
	}
	for i, at := range d.Times {
		if late := at.Sub(d.Times[0]) - time.Duration(i)*interval; late < 0 || late > tolerance {
			t.Fatalf("call %d of %s is %s late", i, id, late)
		}
	}
}

func TestAnHourlyTimerRuns24TimesInADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: app.Open})
		begin(t, "hourly", hop{Delay: time.Hour, Forever: true})
		c.Advance(24 * time.Hour)
		expectTimes(t, "hourly", 1+24, time.Hour, 50*time.Millisecond)

		c.Kill(c.WaitPrimary("object/diary/hourly"))
		c.Advance(2 * time.Hour)
		expectTimes(t, "hourly", 1+26, time.Hour, time.Second)
	})
}

func TestManyStopsAddNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: app.Open})
		begin(t, "fast", hop{Delay: 20 * time.Millisecond, Forever: true})
		c.Advance(time.Second)
		expectTimes(t, "fast", 1+50, 20*time.Millisecond, time.Millisecond)
	})
}

func TestAdvanceFollowsChainsOverSlowLinksAndAWrongTimeOfDay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Open: app.Open})
		for _, from := range c.IDs() {
			c.Clock(from).ShiftTimeOfDay(-time.Hour)
			for _, to := range c.IDs() {
				c.SetDelay(from, to, 2*time.Millisecond)
			}
		}
		c.Eventually("the new time of day", func() bool {
			return !slices.ContainsFunc(c.IDs(), func(id string) bool { return time.Since(c.Store(id).Now()) < time.Minute })
		})
		begin(t, "a", hop{Path: []string{"b", "c", "d", "e", "f", "g", "end"}})
		c.Advance(0)
		expectTimes(t, "end", 1, 0, 0)

		begin(t, "x", hop{Delay: time.Minute, Path: []string{"y", "z", "x"}})
		c.Advance(3 * time.Minute)
		expectTimes(t, "x", 2, 3*time.Minute, time.Second)
	})
}

func TestAdvancePassesTimersThatFailOrArePaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: app.Open})
		before := failures.Load()
		begin(t, "a", hop{Path: []string{broken}})
		c.Advance(24 * time.Hour)
		if n := failures.Load() - before; n != 8 {
			t.Errorf("the timer has run %d times, want 7 in the first minutes and one at the end", n)
		}

		kv := c.Client()
		_, err := kv.Set(t.Context(), kvwire.TimersPausedKey, nil)
		must(t, err)
		begin(t, "b", hop{Delay: time.Minute, Path: []string{"b"}})
		c.Advance(time.Hour)
		expectTimes(t, "b", 1, 0, 0)
		must(t, kv.Delete(t.Context(), kvwire.TimersPausedKey))
		c.Advance(0)
		expectTimes(t, "b", 2, time.Hour, time.Second)
	})
}

func TestSkipRunsATimerLateAndOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: app.Open})
		begin(t, "hourly", hop{Delay: time.Hour, Forever: true})
		synctest.Wait()
		c.Skip(24 * time.Hour)
		<-time.After(100 * time.Millisecond)
		expectTimes(t, "hourly", 2, 24*time.Hour, 100*time.Millisecond)
	})
}

func TestAdvanceEndsValuesAndLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1})
		kv, start := c.Client(), c.Store("node-1").Now()
		_, err := kv.SetWith(t.Context(), "session", []byte("x"), client.SetOptions{TTL: time.Minute})
		must(t, err)
		first, err := kv.Lock(t.Context(), "job", time.Minute)
		must(t, err)

		c.Advance(59 * time.Second)
		expectValue(t, kv, "session", "x")
		if _, err := kv.TryLock(t.Context(), "job", time.Minute); err == nil {
			t.Error("the lock is free too early")
		}
		c.Advance(time.Second)
		if _, err := kv.Get(t.Context(), "session"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("after a minute: %v", err)
		}
		second, err := kv.TryLock(t.Context(), "job", time.Minute)
		must(t, err)
		if err := first.Unlock(t.Context()); !errors.Is(err, api.ErrConditionFailed) {
			t.Errorf("the first holder unlocks with %v", err)
		}
		must(t, second.Unlock(t.Context()))
		if passed := c.Store("node-1").Now().Sub(start); passed.Truncate(time.Second) != time.Minute {
			t.Errorf("for the store, %s have passed", passed)
		}
	})
}

func TestParallelTestsWithOneAppTakeTurns(t *testing.T) {
	for range 3 {
		t.Run("", func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: app.Open})
				begin(t, "a", hop{Delay: time.Hour, Forever: true})
				c.Advance(time.Hour)
				expectTimes(t, "a", 2, time.Hour, time.Millisecond)
			})
		})
	}
}

func TestAdvanceWorksOutsideABubble(t *testing.T) {
	c := kvtest.New(t, kvtest.Config{Nodes: 1, Open: app.Open})
	begin(t, "a", hop{Delay: time.Hour, Path: []string{"a", "a"}})
	c.Advance(24 * time.Hour)
	expectTimes(t, "a", 3, time.Hour, time.Minute)
}
