package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// application is an example on package objects, as processes.
type application struct {
	t     *testing.T
	nodes []*cacheNode
	// next is the example with changed rules.
	next     string
	addrs    []string
	http     *http.Client
	store    *client.Client
	requests atomic.Int64
	answered atomic.Int64
}

// startApplication starts three nodes. edits are pairs of a text of the example and its replacement.
func startApplication(t *testing.T, example string, edits ...string) *application {
	var changes []mutation.Edit
	for i := 0; i < len(edits); i += 2 {
		changes = append(changes, mutation.Edit{File: "examples/" + example + "/main.go", Old: edits[i], New: edits[i+1]})
	}
	dir := "examples/" + example
	a := &application{t: t, next: gobuild.Program(t, dir, changes...)}
	a.start(gobuild.Program(t, dir))
	return a
}

func (a *application) start(binary string) {
	nodes, target := startCaches(a.t, binary)
	store, err := client.New(client.Config{Endpoints: target.addrs})
	must(a.t, "client", err)
	a.t.Cleanup(store.Close)
	a.t.Cleanup(target.http.CloseIdleConnections)
	a.nodes, a.addrs, a.http, a.store = nodes, target.addrs, target.http, store
}

// post repeats a request on any node until its method has accepted or refused it.
func (a *application) post(path string, result any, form url.Values) (accepted bool) {
	form.Set("request", strconv.FormatInt(a.requests.Add(1), 10))
	nodehttp.Await(a.t, "an answer to "+path, func() bool {
		resp, err := a.http.PostForm("http://"+a.addrs[rand.N(len(a.addrs))]+path, form)
		if err != nil {
			return false
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if accepted = resp.StatusCode == http.StatusOK; accepted && err == nil {
			err = json.Unmarshal(body, result)
		}
		return err == nil && (accepted || resp.StatusCode == http.StatusConflict)
	})
	a.answered.Add(1)
	return accepted
}

// suffer repeats work in several clients during kills, a join, and a rolling deploy.
func (a *application) suffer(work func(random *rand.Rand)) {
	ctx, stop := context.WithTimeout(a.t.Context(), 3*time.Minute)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i := range uint64(4) {
		clients.Go(func() {
			random, pace := rand.New(rand.NewPCG(i, 0)), time.Tick(10*time.Millisecond)
			for ; ctx.Err() == nil; <-pace {
				work(random)
			}
		})
	}
	progress := func() {
		before := a.answered.Load()
		nodehttp.Await(a.t, "answers", func() bool { return a.answered.Load() > before+100 })
	}
	progress()
	a.nodes[0].end(syscall.SIGKILL)
	progress()
	a.nodes[0].start()
	nodehttp.AwaitSettled(a.t, a.addrs[0], 3)
	a.nodes = addCache(a.t, a.nodes, a.nodes[0].binary)
	nodehttp.AwaitSettled(a.t, a.addrs[0], 4)
	for i, n := range a.nodes {
		n.end([]syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[i%2])
		n.binary = a.next
		n.start()
		nodehttp.AwaitSettled(a.t, n.addr, 4)
		progress()
	}
	for _, n := range a.nodes {
		n.end(syscall.SIGKILL)
	}
	for _, n := range a.nodes {
		n.start()
	}
	progress()
}

func (a *application) values(prefix string) (all map[string][]byte) {
	nodehttp.Await(a.t, "a scan", func() bool {
		all = map[string][]byte{}
		for item, err := range a.store.Scan(a.t.Context(), prefix, client.ScanOptions{Newer: true}) {
			if err != nil {
				return false
			}
			all[strings.TrimPrefix(item.Key, prefix)] = item.Data
		}
		return true
	})
	return all
}

func (a *application) awaitTimers() {
	nodehttp.Await(a.t, "all timers", func() bool { return len(a.values(api.TimerPrefix))+len(a.values(api.ReceiptPrefix)) == 0 })
}

func (a *application) kvctl(args ...string) {
	out, err := exec.CommandContext(a.t.Context(), kvctl, append(args, "--endpoints", strings.Join(a.addrs, ","))...).CombinedOutput()
	must(a.t, string(out), err)
}

// Every account ends with exactly the transfers that were accepted, also in a restored backup.
func TestBankKeepsItsSum(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	a := startApplication(t, "bank",
		"a.Balance < 0 {", "a.Transfers++; a.Balance < -500 {", "if a.Balance -= p.Amount; ", "a.Balance -= p.Amount\nif ",
		"struct{ Balance int64 }", "struct{ Balance, Transfers int64 }")
	var want [20]atomic.Int64
	var refused, overdrawn atomic.Int64
	for i := range want {
		a.post(fmt.Sprintf("/accounts/%d/deposit", i), new(int), url.Values{"amount": {"1000"}})
		want[i].Store(1000)
	}
	transfer := func(random *rand.Rand) {
		from, to, amount, left := random.IntN(len(want)), random.IntN(len(want)), 1+random.Int64N(700), 0
		if !a.post(fmt.Sprintf("/accounts/%d/transfer", from), &left, url.Values{"to": {fmt.Sprint(to)}, "amount": {fmt.Sprint(amount)}}) {
			refused.Add(1)
			return
		}
		want[from].Add(-amount)
		want[to].Add(amount)
		if left < 0 {
			overdrawn.Add(1)
		}
	}
	check := func() {
		t.Helper()
		a.awaitTimers()
		stored := a.values(api.ObjectPrefix + "account/")
		for i := range want {
			var got struct{ Balance int64 }
			if err := json.Unmarshal(stored[fmt.Sprint(i)], &got); err != nil || got.Balance != want[i].Load() {
				t.Errorf("account %d has %d, want %d: %v", i, got.Balance, want[i].Load(), err)
			}
		}
	}
	a.suffer(transfer)
	check()
	if t.Logf("%d transfers, %d refused, %d overdrafts", a.answered.Load(), refused.Load(), overdrawn.Load()); refused.Load() == 0 || overdrawn.Load() == 0 {
		t.Error("the transfers did not meet both rules")
	}

	backup, random := filepath.Join(t.TempDir(), "backup"), rand.New(rand.NewPCG(1, 1))
	a.kvctl("set", api.TimersPausedKey, "1")
	for range 100 {
		transfer(random)
	}
	for key := range a.values(api.TimerPrefix) { // as if this cluster had been restored itself
		_, err := a.store.Set(t.Context(), "object.imported/"+api.TimerPrefix+key, []byte("1"))
		must(t, "set", err)
	}
	a.kvctl("backup", backup)
	for _, n := range a.nodes {
		n.end(syscall.SIGKILL)
	}
	a.start(a.next)
	a.kvctl("restore", backup)
	check()
	a.kvctl("restore", backup, "--continue")
	check()
}

// Workers drop a third of their jobs. Each job that was put must be done in time exactly once.
func TestQueueLosesNoJob(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	a := startApplication(t, "queue",
		"job struct{ Body string }", "job struct{ Body string; Returns int }",
		"q.Ready = append(q.Ready, j)", "j.Returns++\nq.Ready = append([]job{j}, q.Ready...)")
	const queues = 8
	var mu sync.Mutex
	var put atomic.Int64
	done := map[string]int{}
	work := func(queue int, drop bool) (found bool) {
		var lease struct{ Ticket, Body string }
		var inTime bool
		path := fmt.Sprintf("/queues/%d/", queue)
		if found = a.post(path+"take", &lease, url.Values{"timeout": {"500ms"}}); found && !drop {
			a.post(path+"done", &inTime, url.Values{"ticket": {lease.Ticket}})
		}
		mu.Lock()
		defer mu.Unlock()
		if inTime {
			done[lease.Body]++
		}
		return found
	}
	a.suffer(func(random *rand.Rand) {
		if queue := random.IntN(queues); random.IntN(3) == 0 {
			a.post(fmt.Sprintf("/queues/%d/put", queue), new(int), url.Values{"body": {fmt.Sprint(put.Add(1))}})
		} else {
			work(queue, random.IntN(3) == 0)
		}
	})
	for busy := true; busy; {
		a.awaitTimers()
		busy = false
		for queue := range queues {
			for work(queue, false) {
				busy = true
			}
		}
	}
	for job := range put.Load() {
		if n := done[fmt.Sprint(job+1)]; n != 1 {
			t.Errorf("job %d was done %d times", job+1, n)
		}
	}
	t.Logf("%d jobs, %d requests", put.Load(), a.answered.Load())
}
