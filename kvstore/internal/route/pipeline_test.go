package route_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
)

// keyOn returns a key whose primary is the node.
func keyOn(p *storetest.Node, primary string) string {
	for i := 0; ; i++ {
		key := fmt.Sprint("key", i)
		if part, _ := p.Cluster.PartitionIndex([]byte(key)); p.Cluster.Map().Partitions[part].Primary == primary {
			p.Set(key, "0")
			return key
		}
	}
}

func TestPipelineKeepsTheOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.Start(t, storetest.NewControl(t, 3, "a", "b", "c"), "a", "b", "c")
		r := nodes["a"].Redis()
		keys := []string{keyOn(r.Node, "a"), keyOn(r.Node, "b"), keyOn(r.Node, "c")}
		const rounds = 30
		done := make(chan struct{})
		var readers sync.WaitGroup
		for _, p := range nodes {
			reader := p.Redis()
			readers.Go(func() { // the keys are written in order, so they are read in reverse
				for {
					last, second, first := len(reader.Do("GET "+keys[2])), len(reader.Do("GET "+keys[1])), len(reader.Do("GET "+keys[0]))
					if first < second || second < last {
						t.Errorf("%s reads the writes %d, %d and %d", p.ID, first, second, last)
					}
					select {
					case <-done:
						return
					case <-time.After(100 * time.Microsecond):
					}
				}
			})
		}
		var placed []route.Placed
		for range rounds {
			for _, key := range keys {
				placed = append(placed, r.Place("APPEND "+key+" x"), r.Place("STRLEN "+key))
			}
		}
		r.Node.Router.EndPipeline(&r.Caller)
		for i, p := range placed {
			if got, want := storetest.Show(p.Wait()), fmt.Sprint(2+i/6); got != want {
				t.Errorf("command %d: got %s, want %s", i, got, want)
			}
		}
		close(done)
		readers.Wait()
	})
}

// stall makes the writes of all partitions wait until another primary is elected.
func stall(nodes map[string]*storetest.Node) { nodes["c"].Deafen() }

// A client that has seen a later command of a pipeline must not miss an earlier one.
func TestReadsWaitForPlacedWritesOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		c.KeepInSync.Store(true)
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["b"].Set("k", "old")
		stall(nodes)
		writer, reader := nodes["a"].Redis(), nodes["a"].Redis()
		reader.Timeout = 50 * time.Millisecond
		reader.Want("outcome_unknown", "SET k alone")
		reader.Want("old", "GET k")

		set, get := writer.Place("SET k placed"), writer.Place("GET k")
		if set.Done() || get.Done() || get.Size() < len("placed") {
			t.Errorf("done %v and %v, with %d bytes", set.Done(), get.Done(), get.Size())
		}
		reader.Want("unavailable", "GET k")
		reader.Want("nil", "GET other")

		// When the role ends, nothing is repeated: it would overtake later commands.
		c.Elect(t, "b")
		if got := storetest.Show(set.Wait()) + " " + storetest.Show(get.Wait()); got != "outcome_unknown unavailable" {
			t.Error(got)
		}
	})
}

// The next command may go to any node, and a follower without the write would answer with the old value.
func TestAForwardedWriteHasItsPlaceWhenAllFollowersHaveIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		c.KeepInSync.Store(true)
		nodes := storetest.Start(t, c, "a", "b", "c")
		r := nodes["b"].Redis()
		r.Want("OK", "SET k old")
		set := r.Place("SET k new")
		if set.Done() {
			t.Error("the place has waited for the commit")
		}
		if got := storetest.Show(set.Wait()); got != "OK" {
			t.Error(got)
		}

		stall(nodes)
		r.Timeout = 200 * time.Millisecond
		if set = r.Place("SET k again"); !set.Done() {
			t.Error("the write has its place while a follower lacks it")
		}
		if got := storetest.Show(set.Wait()); got != "outcome_unknown" {
			t.Error(got)
		}
	})
}

// If the client's node crashed, it would lose a write that the other replicas lack, without an error.
func TestWriteLeavesTheNodeAfterEarlierOnesThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		c.KeepInSync.Store(true)
		nodes := storetest.Start(t, c, "a", "b", "c")
		r := nodes["a"].Redis()
		here, there := keyOn(r.Node, "a"), keyOn(r.Node, "b")
		// Without EndPipeline, the primaries write their logs a little later.
		data, ready := r.Place("SET "+here+" data"), r.Place("SET "+there+" ready")
		if got := storetest.Show(data.Wait()) + storetest.Show(ready.Wait()); got != "OKOK" {
			t.Error(got)
		}

		stall(nodes)
		r.Timeout = 200 * time.Millisecond
		data = r.Place("SET " + here + " again")
		if r.Place("GET " + there); !data.Done() {
			t.Error("a read was sent while a follower lacked the earlier write")
		}
		data = r.Place("SET " + here + " and-again")
		if r.Place("SET " + there + " again"); !data.Done() {
			t.Error("the second write was sent while a replica lacked the first")
		}
	})
}

func TestCallersThatAreRedirected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["a"].Set("k", "v")
		r := nodes["b"].Redis()
		r.Want("v", "GET k")
		r.Elsewhere = route.Redirect
		r.Want("not_primary", "GET k")

		// The client is not sent to a node that is down.
		nodes["a"].Kill()
		c.Update(func(m *clusterkit.Map) { m.Node("a").Alive = false })
		r.Timeout = 20 * time.Millisecond
		r.Want("unavailable", "GET k")
		r.Timeout = 0
		var elected sync.WaitGroup
		elected.Go(func() { c.Elect(t, "b") })
		r.Want("v", "GET k")
		elected.Wait()
	})
}

func TestPipelineWithoutALease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := storetest.Start(t, storetest.NewControl(t, 1, "a", "b", "c"), "a", "b", "c")
		nodes["a"].Set("k", "v")
		nodes["a"].Cluster.LeaseExpired.Store(true)
		for _, p := range nodes {
			get := p.Redis().Place("GET k")
			if done, got := get.Done(), storetest.Show(get.Wait()); !done || got != "v" {
				t.Errorf("through %s: done %v, %s", p.ID, done, got)
			}
		}
	})
}

func TestWatchSeesAKeyThatCameAndWent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		nodes["b"].Set("other", "v")
		r := nodes["b"].Redis()
		for _, tc := range []struct {
			between func()
			want    string
		}{
			{func() { r.Do("SET other w", "DEL k", "DEL other") }, "OK"},
			{func() { r.Do("SET k v"); r.Do("DEL k") }, "condition_failed"},
			{func() { r.Do("SET k v", "DEL k") }, "condition_failed"},
			{func() { c.Elect(t, "c"); r.Do("SET k v", "DEL k"); c.Elect(t, "a") }, "condition_failed"},
		} {
			stamp := r.Do(command.Stamp + " k")
			tc.between()
			r.Want(tc.want, command.Unchanged+" k "+stamp)
		}
	})
}
