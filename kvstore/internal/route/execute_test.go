package route_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestIncrementsAndSwapsFromEverywhere changes one counter through all nodes at
// the same time, by increments and by compare-and-set.
func TestIncrementsAndSwapsFromEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		const each = 40
		key := []byte("counter")
		var wg sync.WaitGroup
		for _, p := range nodes {
			wg.Go(func() {
				for range each {
					if _, err := p.Execute(api.Command{Op: api.OpIncrement, Key: key, Delta: 1}); err != nil {
						t.Errorf("increment: %v", err)
					}
				}
			})
			wg.Go(func() {
				for done := 0; done < each && !t.Failed(); {
					seen, err := p.Execute(api.Command{Op: api.OpGet, Key: key})
					if err != nil {
						t.Errorf("get: %v", err)
						return
					}
					swap := api.Command{Op: api.OpSet, Key: key, Value: []byte("1"), If: api.IfAbsent}
					if seen.Found {
						number, _ := strconv.Atoi(string(seen.Value))
						swap.If, swap.Version, swap.Value = api.IfVersion, seen.Version, []byte(strconv.Itoa(number+1))
					}
					switch _, err = p.Execute(swap); {
					case err == nil:
						done++
					case !errors.Is(err, api.ErrConditionFailed):
						t.Errorf("swap: %v", err)
						return
					}
				}
			})
		}
		wg.Wait()
		nodes["b"].Want("counter", strconv.Itoa(2*each*len(nodes)))
	})
}

func TestARepeatedBatchIsExecutedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		b := api.Batch{ID: &api.RequestID{Client: "client", Seq: 1}, Commands: []api.Command{{Op: api.OpIncrement, Key: []byte("k"), Delta: 3}}}
		want := func(id, when string) {
			t.Helper()
			// The request ID makes it safe to repeat the batch when its outcome is
			// unknown.
			if r, err := nodes[id].Repeat(b, api.ErrUnavailable, api.ErrOutcomeUnknown); err != nil || r.Number != 3 {
				t.Fatalf("%s: %+v, %v", when, r, err)
			}
		}
		want("a", "first")
		want("b", "again, through another node")
		want("a", "a third time")
		c.Elect(t, "c")
		want("b", "at the next primary")
		nodes["c"].Want("k", "3")
	})
}

// A request that times out while its data is read was not executed.
func TestALateRequestIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := storetest.NewNode(t, storetest.NewControl(t, 1, "a"), "a")
		a.Start()
		a.Set("k", "v")
		late, cancel := context.WithCancel(t.Context())
		cancel()
		_, err := a.Batches.Execute(late, route.Client{}, api.Batch{Commands: []api.Command{{Op: api.OpIncrement, Key: []byte("never read"), Delta: 1}}})
		if !errors.Is(err, api.ErrUnavailable) {
			t.Errorf("got %v", err)
		}
		a.WantAbsent("never read")
	})
}

func TestExpiredValuesAreGoneEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartLazy(t, c, "a", "b", "c")
		if _, err := nodes["b"].Execute(api.Command{Op: api.OpSet, Key: []byte("k"), Value: []byte("v"), TTL: 1}); err != nil {
			t.Fatal(err)
		}
		await.True(t, "the value has expired", func() bool {
			r, err := nodes["c"].Execute(api.Command{Op: api.OpGet, Key: []byte("k")})
			if err != nil {
				t.Fatal(err)
			}
			return !r.Found
		})
		nodes["a"].WantAbsent("k")
		c.Elect(t, "b")
		nodes["a"].WantAbsent("k")
	})
}

func TestBatchesOfOnePartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 4, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		absent := api.Command{Op: api.OpSet, Key: []byte("one"), Value: []byte("x"), If: api.IfAbsent}
		twice := api.Batch{Commands: []api.Command{absent, absent}}
		if _, err := nodes["a"].Batches.Execute(storetest.Context(t), route.Client{}, twice); !errors.Is(err, api.ErrConditionFailed) {
			t.Errorf("a batch that contradicts itself: %v", err)
		}
		nodes["b"].WantAbsent("one")
	})
}

// executeSmall executes a batch that the router does not retry as a large request.
func executeSmall(p *storetest.Node, b api.Batch) error {
	caller := &p.Redis().Caller
	caller.Relayed = true
	_, err := p.Router.Do(caller, message.FromBatch(b))
	return err
}

// A small request for many large values is refused before all of them are in
// memory.
func TestTooManyLargeValuesAreNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartLarge(t, c, "a", "b", "c")
		big := make([]byte, limits.Small.Value)
		var gets []api.Command
		for i := range 17 {
			key := fmt.Append(nil, "big ", i)
			if _, err := nodes["a"].Execute(api.Command{Op: api.OpSet, Key: key, Value: big}); err != nil {
				t.Fatal(err)
			}
			gets = append(gets, api.Command{Op: api.OpGet, Key: key})
		}
		refusedEarly := func(b api.Batch) {
			t.Helper()
			err := executeSmall(nodes["a"], b)
			if !errors.Is(err, api.ErrTooLarge) || !strings.Contains(err.Error(), fmt.Sprint("at least ", 5*len(big))) {
				t.Errorf("%d large values, ID %v: %v", len(gets), b.ID, err)
			}
		}
		refusedEarly(api.Batch{Commands: gets})
		b := api.Batch{ID: &api.RequestID{Client: "c"}, Commands: append(gets, api.Command{Op: api.OpDelete, Key: []byte("k")})}
		refusedEarly(b)
		b.ID.Seq++
		for i := range gets {
			b.Commands[i].Op, b.Commands[i].If = api.OpDelete, api.IfPresent
		}
		if err := executeSmall(nodes["a"], b); err != nil {
			t.Errorf("conditions need no values: %v", err)
		}
	})
}

// The effects of a small batch can be larger than the storage accepts in one
// transaction. The small batch is refused before any replica has it in its log.
func TestBatchesWhoseEffectsAreTooLarge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartLarge(t, c, "a", "b", "c")
		big := make([]byte, limits.Small.Value)
		var expiries []api.Command
		for i := range 3 {
			key := fmt.Append(nil, "big ", i)
			if _, err := nodes["b"].Execute(api.Command{Op: api.OpSet, Key: key, Value: big}); err != nil {
				t.Fatal(err)
			}
			expiries = append(expiries, api.Command{Op: api.OpExpire, Key: key, TTL: 1e6})
		}
		if err := executeSmall(nodes["a"], api.Batch{Commands: expiries}); !errors.Is(err, api.ErrTooLarge) {
			t.Errorf("expiries of large values: %v, want too large", err)
		}
		var deletes []api.Command
		for i := range 250 {
			deletes = append(deletes, api.Command{Op: api.OpDelete, Key: fmt.Append(bytes.Repeat([]byte("k"), api.MaxKeyBytes-3), 100+i)})
		}
		if err := executeSmall(nodes["a"], api.Batch{Commands: deletes}); err != nil {
			t.Errorf("as many long keys as a batch may have: %v", err)
		}
		nodes["c"].Set("after", "all")
		for id, p := range nodes {
			if err := p.Core.Engine.Failure(); err != nil {
				t.Errorf("%s has failed: %v", id, err)
			}
		}
	})
}
