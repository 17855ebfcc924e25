package route_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/storetest"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// megabyteEach returns commands that give each key a value of a megabyte, so that three are a large request.
func megabyteEach(keys ...string) (commands []string) {
	for _, key := range keys {
		commands = append(commands, "SETRANGE "+key+" 999999 x")
	}
	return commands
}

// wantNoRecords checks that the transactions of a cluster leave nothing behind.
func wantNoRecords(t *testing.T, p *storetest.Node) {
	t.Helper()
	<-time.After(2 * time.Second)
	for part := range p.Cluster.Map().Partitions {
		for _, space := range txn.Spaces {
			if n := p.Records(uint32(part), space); n > 0 {
				t.Errorf("partition %d has %d records in space %d", part, n, space)
			}
		}
	}
}

func TestARequestThatOutgrowsTheSmallLimitsIsExecutedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.StartLarge(t, c, "a", "b", "c")
		for id, keys := range map[string][]string{"a": keysApart(nodes["a"], "apart"), "b": {"{one}1", "{one}2", "{one}3"}} {
			r := nodes[id].Redis()
			request := storetest.Parse(append(megabyteEach(keys...), "INCR "+keys[0]+"-runs")...)
			request.ID = &api.RequestID{Client: id, Seq: 1}
			for range 2 {
				if got := storetest.Show(nodes[id].Router.Do(&r.Caller, request)); got != "1000000 1000000 1000000 1" {
					t.Errorf("%q: %s", keys, got)
				}
			}
			nodes["c"].Redis().Want("1000000 1000000 1000000", "STRLEN "+keys[0], "STRLEN "+keys[1], "STRLEN "+keys[2])
		}
		wantNoRecords(t, nodes["a"])
	})
}

func TestALargeRequestKeepsItsPlaceInAPipeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.StartLarge(t, c, "a", "b", "c")
		for id, p := range nodes {
			key := "{k}" + id
			pipeline := route.Pipeline{Requests: []message.Request{storetest.Parse("SET " + key + " before")}}
			for range 4 {
				pipeline.Requests = append(pipeline.Requests, storetest.Parse("STRLEN "+key))
			}
			pipeline.Requests = append(pipeline.Requests,
				storetest.Parse(megabyteEach(key, key+"1", key+"2")...), storetest.Parse("STRLEN "+key), storetest.Parse("SET "+key+" after"))
			r := p.Redis()
			var placed []route.Placed
			for len(pipeline.Requests) > 0 {
				placed = p.Router.Place(&r.Caller, &pipeline, placed)
			}
			p.Router.EndPipeline(&r.Caller)
			var answers []string
			for _, one := range placed {
				answers = append(answers, storetest.Show(one.Wait()))
			}
			if got := strings.Join(answers, ", "); got != "OK, 6, 6, 6, 6, 1000000 1000000 1000000, 1000000, OK" {
				t.Errorf("on %s: %s", id, got)
			}
			r.Want("after", "GET "+key)
		}
	})
}

func TestARefusalSaysHowToRaiseTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartEach(t, c, []string{"a", "b", "c"}, func(p *storetest.Node) {
			p.LargeValues = true
			p.Large = memory.Large{DataBytes: 2 << 20}
		})
		refusal := func(keys ...string) string {
			r := nodes["b"].Redis()
			_, err := nodes["b"].Router.Do(&r.Caller, storetest.Parse(megabyteEach(keys...)...))
			if !errors.Is(err, api.ErrTooLarge) {
				t.Fatalf("%d megabytes: %v", len(keys), err)
			}
			r.Want("0", "EXISTS "+strings.Join(keys, " "))
			return err.Error()
		}
		if got := refusal("1", "2", "3", "4", "5"); strings.Count(got, "MEMORY_BUDGET") != 1 {
			t.Errorf("with little memory: %s", got)
		}
	})
}

// slowScripts makes every script of a cluster a large request that takes ten seconds. It returns the
// most scripts that have run at once.
func slowScripts(nodes map[string]*storetest.Node) (most *atomic.Int32) {
	most = new(atomic.Int32)
	var running atomic.Int32
	for _, p := range nodes {
		p.Router.HandleScripts(func(_ *task.Task, _ time.Time, s *command.Script) (message.Reply, error) {
			if s.Limits().Piece == 0 {
				return message.Reply{}, api.ErrTooLarge
			}
			most.Store(max(most.Load(), running.Add(1)))
			defer running.Add(-1)
			<-time.After(10 * time.Second)
			s.Begin()
			return s.Call(command.Lookup([]byte("SET")), message.Args{[]byte("SET"), s.Keys[0], []byte("large")})
		})
	}
	return most
}

// patientClient is a client like those of the Redis port.
func patientClient(p *storetest.Node) *storetest.Redis {
	r := p.Redis()
	r.Timeout = 2500 * time.Millisecond
	r.Patient = true
	return r
}

func TestRequestsOutlastALargeOneThatHasTheirKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 3, "a", "b", "c")
		nodes := storetest.Start(t, c, "a", "b", "c")
		slowScripts(nodes)
		k := keysApart(nodes["a"], "k")
		nodes["a"].Redis().Want("OK", "MSET "+k[0]+" 0 "+k[1]+" 1 "+k[2]+" 2")

		var clients sync.WaitGroup
		clients.Go(func() { patientClient(nodes["a"]).Want("OK", "EVAL slow 1 "+k[1]) })
		<-time.After(time.Second)
		for id, p := range nodes {
			clients.Go(func() { patientClient(p).Want("large", "GET "+k[1]) })
			clients.Go(func() { patientClient(p).Want("0 large", "MGET "+k[0]+" "+k[1]) })
			clients.Go(func() { patientClient(p).Want("1", "COPY "+k[1]+" copy-"+id) })
		}
		<-time.After(time.Second)
		began := time.Now()
		for _, p := range nodes {
			patientClient(p).Want("OK 2", "SET {"+k[1]+"}other x", "GET "+k[2])
		}
		if took := time.Since(began); took > 250*time.Millisecond {
			t.Errorf("requests for other keys took %v of virtual time", took)
		}
		clients.Wait()
	})
}

func TestLargeRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 1, "a", "b", "c")
		nodes := storetest.StartEach(t, c, []string{"a", "b", "c"}, func(p *storetest.Node) { p.Large.AtOnce = 2 })
		most := slowScripts(nodes)
		var clients sync.WaitGroup
		for id, p := range nodes {
			for i := range 2 {
				clients.Go(func() { patientClient(p).Want("OK", fmt.Sprint("EVAL slow 1 ", id, i)) })
				<-time.After(time.Second)
			}
		}
		clients.Wait()
		if most.Load() != 2 {
			t.Errorf("%d large requests have run at once, want 2", most.Load())
		}
	})
}

// The deletions of the expired values that a large request finds do not fit into one log entry.
func TestALargeRequestFindsAllItsKeysExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := storetest.NewControl(t, 2, "a", "b", "c")
		a := storetest.StartEach(t, c, []string{"a", "b", "c"}, func(p *storetest.Node) {
			p.LargeValues = true
			p.LazyExpiry = true
		})["a"]
		r := a.Redis()
		var sets, keys []string
		for i := range 2000 {
			keys = append(keys, fmt.Sprint(strings.Repeat("k", 3000), i))
			sets = append(sets, "SET "+keys[i]+" v PX 5000")
		}
		if got := r.Do(sets...); !strings.HasPrefix(got, "OK") {
			t.Fatal(got)
		}
		<-time.After(6 * time.Second)
		if got := r.Do("EXISTS " + strings.Join(keys, " ")); got != "0" {
			t.Errorf("EXISTS: %s", got)
		}
		wantNoRecords(t, a)
		if left := a.Records(0, 0) + a.Records(1, 0); left > 0 {
			t.Errorf("%d expired values were reported as absent, and are not deleted", left)
		}
	})
}
