package kvtest_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectValue(t *testing.T, kv *client.Client, key, want string) {
	t.Helper()
	item, err := kv.Get(t.Context(), key)
	if err != nil || string(item.Data) != want {
		t.Errorf("%s is %.40q, %v, want %.40q", key, item.Data, err, want)
	}
}

func TestAValueSurvivesItsPrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		must(t, c.Redis("node-2").Set(t.Context(), "greeting", "hello", 0).Err())
		if got := c.RedisCluster().Get(t.Context(), "greeting").Val(); got != "hello" {
			t.Errorf("a cluster client reads %q", got)
		}
		primary := c.WaitPrimary("greeting")
		c.Kill(primary)
		expectValue(t, c.Client(), "greeting", "hello")
		c.Wipe(primary)
		c.Restart(primary)
		c.WaitHealthy()
		expectValue(t, c.Store(primary).Client(), "greeting", "hello")
	})
}

func TestOneNodeKeepsItsDataOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{Nodes: 1})
		kv := c.Client()
		_, err := kv.Set(t.Context(), "k", []byte("v"))
		must(t, err)
		c.Stop("node-1")
		c.Restart("node-1")
		expectValue(t, kv, "k", "v")
	})
}

func TestAPowerFailureOfAllNodesLosesOnlyTheWriteUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		kv := c.Client()
		large := strings.Repeat("acknowledged ", 100)
		_, err := kv.Set(t.Context(), "k", []byte(large))
		must(t, err)
		for _, id := range c.IDs() {
			c.Disk(id).SetDelay(100 * time.Millisecond)
		}
		var writer sync.WaitGroup
		writer.Go(func() {
			if _, err := kv.Set(t.Context(), "k", []byte("under way")); err == nil {
				t.Error("a write was acknowledged without a disk")
			}
		})
		<-time.After(50 * time.Millisecond)
		c.PowerOff(c.IDs()...)
		writer.Wait()
		for _, id := range c.IDs() {
			c.Restart(id)
		}
		c.WaitHealthy()
		expectValue(t, kv, "k", large)
	})
}

func TestSkipExpiresValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		kv := c.Client()
		must(t, c.Redis("node-1").Set(t.Context(), "session", "x", 24*time.Hour).Err())
		c.Skip(23 * time.Hour)
		expectValue(t, kv, "session", "x")
		c.Skip(time.Hour + time.Millisecond)
		if _, err := kv.Get(t.Context(), "session"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("after a day: %v", err)
		}
		must(t, c.CheckHealthy())
	})
}

func TestRoundTripsOfReadsAndWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		primary := c.WaitPrimary("k")
		for _, id := range c.IDs() {
			r := c.Redis(id)
			set := func() { must(t, r.Set(t.Context(), "k", "v", 0).Err()) }
			get := func() { must(t, r.Get(t.Context(), "k").Err()) }
			set()
			ofSet := c.RoundTrips(set)
			<-time.After(time.Second) // of virtual time, in which the followers learn of the commit
			ofGet := c.RoundTrips(get)
			// A follower asks the primary for a key that expires within two seconds.
			must(t, r.Expire(t.Context(), "k", time.Second).Err())
			ofExpiringGet := c.RoundTrips(get)

			want := "SET 2, GET 0, GET of an expiring key 1"
			if id == primary {
				want = "SET 1, GET 0, GET of an expiring key 0"
			}
			if got := fmt.Sprintf("SET %d, GET %d, GET of an expiring key %d", ofSet, ofGet, ofExpiringGet); got != want {
				t.Errorf("through %s, with the primary %s: %s, want %s", id, primary, got, want)
			}
		}
	})
}

func TestAnIdleClusterStaysHealthy(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, kvtest.Config{})
		<-time.After(100 * time.Second)
		must(t, c.CheckHealthy())
	})
}
