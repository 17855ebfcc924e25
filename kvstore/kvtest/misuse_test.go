package kvtest_test

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// failing is a test that records why it would have ended.
type failing struct {
	*testing.T
	failure string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// expect checks that do ends the test with a message.
func (f *failing) expect(message string, do func()) {
	f.Helper()
	f.failure = ""
	var doing sync.WaitGroup
	doing.Go(do)
	doing.Wait()
	if !strings.Contains(f.failure, message) {
		f.Errorf("the failure is %q, want %q", f.failure, message)
	}
}

func TestABadConfigIsExplained(t *testing.T) {
	nothing := func(clusterkit.Options, kvstore.Options) (*kvstore.Store, error) { return nil, nil }
	ownOptions := func(control clusterkit.Options, _ kvstore.Options) (*kvstore.Store, error) {
		own := clusterkit.Options{DataDir: control.DataDir, Logger: control.Logger, HTTPAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0"}
		return kvstore.New(own, kvstore.Options{})
	}
	synctest.Test(t, func(t *testing.T) {
		f := &failing{T: t}
		for message, config := range map[string]kvtest.Config{
			"Config.Nodes is -1":       {Nodes: -1},
			"Config.Timeout is -1s":    {Timeout: -time.Second},
			"PartitionCount":           {Cluster: clusterkit.Config{PartitionCount: -1}},
			"neither a store nor":      {Open: nothing},
			"has replaced the options": {Open: ownOptions},
		} {
			f.expect(message, func() { kvtest.New(f, config) })
		}
	})
}

func TestMisuseIsExplained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &failing{T: t}
		c := kvtest.New(f, kvtest.Config{Nodes: 2, Open: app.Open, Timeout: 10 * time.Second})
		f.expect("Advance: -1s is negative", func() { c.Advance(-time.Second) })
		f.expect("Skip: -1s is negative", func() { c.Skip(-time.Second) })
		f.expect("200 years", func() { c.Advance(math.MaxInt64) })
		f.expect(`there is no node "node-9"`, func() { c.Client("node-9") })
		f.expect(`there is no node "node-9"`, func() { c.Redis("node-9") })
		f.expect("PowerOff names no node", func() { c.PowerOff() })
		f.expect("the App is open already", func() { kvtest.New(f, kvtest.Config{Open: app.Open}) })

		begin(t, "a", hop{Delay: time.Minute, Path: []string{hanging}})
		f.expect(`the call of "note" on object/diary/hanging has not ended`, func() { c.Advance(time.Hour) })
		c.Kill("node-2")
		f.expect("no node has contact with a majority", func() { c.Advance(time.Hour) })
	})
}

func TestAdvanceReportsATimerThatPanics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &failing{T: t}
		c := kvtest.New(f, kvtest.Config{Nodes: 1, Open: app.Open})
		begin(t, "a", hop{Delay: time.Minute, Path: []string{panicking}})
		f.expect("object/diary/panicking: failed: the method has panicked: no ink", func() { c.Advance(time.Hour) })
	})
}

func TestAdvanceNamesATimerThatIsTooFrequent(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		f := &failing{T: t}
		c := kvtest.New(f, kvtest.Config{Nodes: 1, Cluster: clusterkit.Config{PartitionCount: 1}, Open: app.Open})
		begin(t, "busy", hop{Delay: time.Second, Forever: true})
		f.expect("object/diary/busy: use Skip", func() { c.Advance(24 * time.Hour) })
	})
}

func TestRoundTripsNeedABubble(t *testing.T) {
	f := &failing{T: t}
	c := kvtest.New(f, kvtest.Config{Nodes: 1})
	f.expect("needs virtual time", func() { c.RoundTrips(func() {}) })
}

// A goroutine that still renews a lock would make the bubble panic.
func TestLocksEndWithTheirNodeOrTheTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		_, err := c.Client().Lock(t.Context(), "forgotten", time.Hour)
		must(t, err)
		held, err := c.Store("node-2").Client().Lock(t.Context(), "job", time.Hour)
		must(t, err)
		c.Kill("node-2")
		synctest.Wait()
		if held.Context().Err() == nil {
			t.Error("a store that has ended still holds its lock")
		}
	})
}

func TestTheRedisClusterClientFollowsAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		r := c.RedisCluster()
		must(t, r.Set(t.Context(), "k", "v", 0).Err())
		c.Kill(c.WaitPrimary("k"))
		await.Within(t, 10*time.Second, "a read", func() error { return r.Get(t.Context(), "k").Err() })
	})
}

func TestClientsWorkWithAToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		withToken := func(control *clusterkit.Options, _ *kvstore.Options) { control.Token = "a token of the test cluster" }
		c := kvtest.New(t, kvtest.Config{Nodes: 2, Options: withToken, Open: app.Open})
		_, err := c.Client().Set(t.Context(), "k", []byte("v"))
		must(t, err)
		begin(t, "a", hop{Delay: time.Hour, Path: []string{"a"}})
		c.Advance(time.Hour)
		expectTimes(t, "a", 2, time.Hour, time.Millisecond)
	})
}
