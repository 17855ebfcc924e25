package route_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// keysApart returns a new key in each partition.
func keysApart(p *storetest.Node, name string) []string {
	keys := make([]string, len(p.Cluster.Map().Partitions))
	for i, found := 0, 0; found < len(keys); i++ {
		key := fmt.Sprint(name, i)
		if part, _ := p.Cluster.PartitionIndex([]byte(key)); keys[part] == "" {
			keys[part], found = key, found+1
		}
	}
	return keys
}

func executeBatch(p *storetest.Node, id *api.RequestID, commands ...api.Command) ([]api.Result, error) {
	return p.Batches.Execute(storetest.Context(p.T), route.Client{}, api.Batch{ID: id, Commands: commands})
}

func TestTransactionSeesAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		a := storetest.Start(t, c, "a", "b", "c")["a"]
		r, k := a.Redis(), keysApart(a, "plain")
		all := strings.Join(k, " ")
		r.Want("OK", fmt.Sprintf("MSET %s 1 %s 2", k[0], k[1]))
		r.Want("0", fmt.Sprintf("MSETNX %s 7 %s 7", k[2], k[0]))
		r.Want("1 2 nil", "MGET "+all)
		r.Want("OK 1", "RENAME "+k[0]+" "+k[2], "COPY "+k[1]+" "+k[0])
		r.Want("2 2 1", "MGET "+all)
		r.Want("bad_request", "INCR "+k[0], "SET "+k[1]+" word", "INCR "+k[1], "DEL "+k[2])
		r.Want("2 2 1", "MGET "+all)
		r.Want("3", "DEL "+all)
		r.Want("0", "EXISTS "+all)
	})
}

func TestRepeatedTransactionGetsTheFirstAnswerWithTheStoredVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		a := nodes["a"]
		var commands []api.Command
		for _, key := range keysApart(a, "once") {
			commands = append(commands, api.Command{Op: api.OpIncrement, Key: []byte(key), Delta: 1})
		}
		for _, p := range nodes {
			results, err := executeBatch(p, &api.RequestID{Client: "once", Seq: 1}, commands...)
			if err != nil {
				t.Fatal(err)
			}
			p.WaitApplied()
			for i, r := range results {
				if now, err := p.Batches.Get(storetest.Context(t), route.Client{}, commands[i].Key); err != nil || r.Number != 1 || now.Version != r.Version {
					t.Errorf("%s answers %+v, and has %+v, %v", p.ID, r, now, err)
				}
			}
		}
	})
}

func TestRequestIDThatIsUsedForOtherKeysIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		a := storetest.Start(t, c, "a", "b", "c")["a"]
		id, one, other := &api.RequestID{Client: "reused"}, keysApart(a, "one"), keysApart(a, "other")
		set := func(key string) api.Command { return api.Command{Op: api.OpSet, Key: []byte(key), Value: []byte("v")} }
		if _, err := executeBatch(a, id, set(one[0]), set(one[2])); err != nil {
			t.Fatal(err)
		}
		for _, commands := range [][]api.Command{{set(other[0]), set(other[2])}, {set(one[2])}} {
			if _, err := executeBatch(a, id, commands...); !errors.Is(err, api.ErrBadRequest) {
				t.Errorf("%d commands: %v", len(commands), err)
			}
		}
		a.WantAbsent(other[0])
	})
}

func TestTransactionOfAThousandKeysAndOfTooMuchForASmallRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		a := storetest.StartLarge(t, c, "a", "b", "c")["a"]
		mset, r := "MSET", a.Redis()
		r.Relayed = true // the router does not retry it as a large request
		for i := range 1000 {
			mset += fmt.Sprintf(" many%d %d", i, i)
		}
		r.Want("OK", mset)
		r.Want("0 999", "MGET many0 many999")
		var tooMany strings.Builder
		for i := range 10_001 {
			fmt.Fprintf(&tooMany, " many%d x", i)
		}
		r.Want("too_large", "MSET"+tooMany.String())
		r.Want("0 nil", "MGET many0 many1000")
		k := keysApart(a, "large")
		var grow []string
		for _, key := range k {
			grow = append(grow, "SETRANGE "+key+" 1000000 x")
		}
		r.Want("too_large", grow...)
		r.Want("0", "EXISTS "+strings.Join(k, " "))
	})
}

func TestTransfersInAllDirectionsKeepTheTotal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		a := nodes["a"]
		k := keysApart(a, "account")
		a.Redis().Want("OK", fmt.Sprintf("MSET %s 0 %s 0 %s 0", k[0], k[1], k[2]))
		var clients sync.WaitGroup
		for seed := range uint64(6) {
			r, rng := nodes[string(rune('a'+seed%3))].Redis(), rand.New(rand.NewPCG(seed, 0))
			clients.Go(func() {
				for range 10 {
					order := rng.Perm(3)
					transfer := []string{"DECRBY " + k[order[0]] + " 2", "INCR " + k[order[1]], "INCR " + k[order[1+rng.IntN(2)]]}
					if answer := r.Do(transfer...); len(strings.Fields(answer)) != len(transfer) {
						t.Errorf("a transfer gets %s", answer)
					}
					var x, y, z int
					answer := r.Do("MGET " + strings.Join(k, " "))
					if _, err := fmt.Sscan(answer, &x, &y, &z); err != nil || x+y+z != 0 {
						t.Errorf("the accounts have %s", answer)
					}
				}
			})
		}
		clients.Wait()
	})
}

// halfway begins a transaction on keys of partitions 1 and 2, and returns when its intent is committed.
func halfway(t *testing.T, nodes map[string]*storetest.Node) (keys []string, decide func(), answer chan string) {
	keys, answer = keysApart(nodes["a"], "k")[1:], make(chan string, 1)
	r := nodes["c"].Redis()
	r.Want("OK", fmt.Sprintf("MSET %s old %s old", keys[0], keys[1]))
	await.True(t, "the first intent is deleted", func() bool { return nodes["b"].Records(1, txn.IntentSpace) == 0 })
	decide = nodes["c"].Latch(2, keys[1])
	t.Cleanup(decide)
	r.Elsewhere = route.Reject
	go func() { answer <- r.Do(fmt.Sprintf("MSET %s new %s new", keys[0], keys[1])) }()
	await.True(t, "the intent is stored", func() bool { return nodes["b"].Records(1, txn.IntentSpace) == 1 })
	return keys, decide, answer
}

func TestKeysOfADeposedCoordinatorAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		keys, decide, answer := halfway(t, nodes)
		c.Depose("c")
		nodes["a"].Want(keys[0], "old")
		nodes["a"].Set(keys[0], "later")
		decide()
		if got := <-answer; got != string(api.CodeNotPrimary) {
			t.Errorf("the deposed coordinator answers %s", got)
		}
		nodes["a"].Redis().Want("later old", "MGET "+strings.Join(keys, " "))
	})
}

func TestDecisionOutlivesCoordinatorAndParticipant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		keys, decide, answer := halfway(t, nodes)
		lead := func(id string) {
			c.Update(func(m *clusterkit.Map) {
				p := &m.Partitions[1]
				p.Primary, p.Epoch, p.Version = id, p.Epoch+1, p.Version+1
			})
		}
		lead("")
		decide()
		if got := <-answer; got != "OK" {
			t.Fatalf("the client gets %s", got)
		}
		nodes["c"].Kill()
		lead("a")
		// The home has no primary, so the scan has to wait.
		scanned := make(chan string, 1)
		go func() {
			for ctx := storetest.Context(t); ; {
				page, err := nodes["b"].Scanner.Scan(ctx, scan.Query{Partition: 1})
				if err == nil || ctx.Err() != nil {
					scanned <- string(page.Items[0].Value)
					return
				}
			}
		}()
		await.True(t, "the metric shows the transaction", func() bool { return nodes["a"].Metric("kvstore_stuck_transactions", "") == 1 })
		if _, err := nodes["b"].Scanner.Scan(storetest.Context(t), scan.Query{Partition: 1, Prefix: []byte("other")}); err != nil {
			t.Errorf("a scan of other keys: %v", err)
		}
		c.Depose("c")
		if got := <-scanned; got != "new" {
			t.Errorf("a scan after the answer finds %s", got)
		}
		nodes["b"].Want(keys[0], "new")
		await.True(t, "the records are deleted", func() bool {
			return nodes["a"].Records(1, txn.IntentSpace)+nodes["a"].Records(2, txn.DecisionSpace) == 0
		})
	})
}
