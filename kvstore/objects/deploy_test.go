package objects

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The values of two releases of an application. The second has new fields.
type (
	oldAccount struct{ Balance int }
	newAccount struct{ Balance, Transfers int }
	oldJob     struct{ Body string }
	newJob     struct {
		Body    string
		Returns int
	}
	jobs[J any] struct {
		Ready []J
		Taken map[string]J // by ticket
	}
	payment struct {
		Amount int
		To     string
	}
	lease struct{ Ticket, Body string }
)

// release is one version of the application.
type release struct {
	app    *App
	routes map[string]http.HandlerFunc
}

func oldRelease() release {
	r := release{NewApp(), map[string]http.HandlerFunc{}}
	addBank(r, func(a *oldAccount) *int { return &a.Balance }, func(a *oldAccount) bool { return a.Balance >= 0 })
	addQueue(r, func(j *oldJob) *string { return &j.Body }, func(ready []oldJob, j oldJob) []oldJob { return append(ready, j) })
	return r
}

// newRelease allows overdrafts, and returns a job to the front of its queue.
func newRelease() release {
	r := release{NewApp(), map[string]http.HandlerFunc{}}
	addBank(r, func(a *newAccount) *int { return &a.Balance }, func(a *newAccount) bool {
		a.Transfers++
		return a.Balance >= -500
	})
	addQueue(r, func(j *newJob) *string { return &j.Body }, func(ready []newJob, j newJob) []newJob {
		j.Returns++
		return append([]newJob{j}, ready...)
	})
	return r
}

// route adds a method, and serves it at POST /app/NAME/ID/REQUEST.
func route[T, A, R any](r release, t *Type[T], name string, f func(*Call, *T, A) (R, error)) *Func[A, R] {
	method := Method(t, name, f)
	r.routes["POST /app/"+name+"/{id}/{request}"] = func(w http.ResponseWriter, req *http.Request) {
		var arg A
		if err := json.NewDecoder(req.Body).Decode(&arg); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		result, err := method.CallOnce(req.Context(), req.PathValue("id"), arg, req.PathValue("request"))
		WriteHTTP(w, result, err)
	}
	return method
}

func addBank[T any](r release, balance func(*T) *int, allowed func(*T) bool) {
	accounts := Define[T](r.app, "account")
	deposit := route(r, accounts, "deposit", func(_ *Call, a *T, amount int) (int, error) {
		*balance(a) += amount
		return *balance(a), nil
	})
	route(r, accounts, "transfer", func(c *Call, a *T, p payment) (int, error) {
		*balance(a) -= p.Amount
		if !allowed(a) {
			return 0, errFunds
		}
		deposit.Schedule(c, 0, p.To, p.Amount)
		return *balance(a), nil
	})
}

func addQueue[J any](r release, body func(*J) *string, putBack func([]J, J) []J) {
	queues := Define[jobs[J]](r.app, "queue")
	expire := Method(queues, "expire", func(_ *Call, q *jobs[J], ticket string) (None, error) {
		if j, taken := q.Taken[ticket]; taken {
			q.Ready = putBack(q.Ready, j)
			delete(q.Taken, ticket)
		}
		return None{}, nil
	})
	route(r, queues, "put", func(_ *Call, q *jobs[J], text string) (None, error) {
		var j J
		*body(&j) = text
		q.Ready = append(q.Ready, j)
		return None{}, nil
	})
	route(r, queues, "take", func(c *Call, q *jobs[J], timeout time.Duration) (lease, error) {
		if len(q.Ready) == 0 {
			return lease{}, errors.New("the queue is empty")
		}
		j, ticket := q.Ready[0], rand.Text()
		q.Ready = q.Ready[1:]
		q.Taken[ticket] = j
		expire.Schedule(c, timeout, c.ID(), ticket)
		return lease{ticket, *body(&j)}, nil
	})
	route(r, queues, "done", func(_ *Call, q *jobs[J], ticket string) (bool, error) {
		_, inTime := q.Taken[ticket]
		delete(q.Taken, ticket)
		return inTime, nil
	})
}

// deployment is a cluster whose nodes change from the old release to the new one.
type deployment struct {
	*kvtest.Cluster
	t        *testing.T
	upgraded map[string]bool
	answered atomic.Int64
}

func deploy(t *testing.T) *deployment {
	d := &deployment{t: t, upgraded: map[string]bool{}}
	releases := map[bool]release{false: oldRelease(), true: newRelease()}
	open := func(control clusterkit.Options, o kvstore.Options) (*kvstore.Store, error) {
		r := releases[d.upgraded[control.NodeID]]
		store, err := r.app.Open(control, o)
		if err != nil {
			return nil, err
		}
		for pattern, handler := range r.routes {
			store.HandleFunc(pattern, handler)
		}
		return store, nil
	}
	d.Cluster = kvtest.New(t, kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 8}, Open: open})
	return d
}

// post repeats a request on any node until its method has accepted or refused it.
func (d *deployment) post(method string, id int, arg, result any) (accepted bool) {
	path := fmt.Sprintf("/app/%s/%d/%s", method, id, rand.Text())
	encoded, _ := json.Marshal(arg) // the tests pass only simple types
	err := await.Poll(await.Timeout, func() error {
		nodes := d.IDs()
		url := "http://" + kvtest.HTTPAddr(nodes[mathrand.N(len(nodes))]) + path
		resp, err := d.HTTPClient().Post(url, "application/json", bytes.NewReader(encoded))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		accepted = resp.StatusCode == http.StatusOK
		switch {
		case err != nil || resp.StatusCode == http.StatusConflict:
			return err
		case accepted:
			return json.Unmarshal(body, result)
		default:
			return fmt.Errorf("%s: %s", resp.Status, body)
		}
	})
	if err != nil {
		d.t.Errorf("no answer to %s: %v", path, err)
	}
	d.answered.Add(1)
	return accepted
}

// suffer repeats work in several clients during kills, a join, and a rolling deploy.
func (d *deployment) suffer(work func()) {
	for _, id := range d.IDs() {
		d.Disk(id).SetDelay(20 * time.Millisecond) // so that calls are under way at each fault
	}
	ctx, stop := context.WithCancel(d.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for range 4 {
		clients.Go(func() {
			for ctx.Err() == nil {
				work()
				<-time.After(mathrand.N(100 * time.Millisecond))
			}
		})
	}
	progress := func() {
		before := d.answered.Load()
		await.True(d.t, "answers", func() bool { return d.answered.Load() > before+40 })
	}
	progress()
	d.Kill("node-1")
	progress()
	d.Restart("node-1")
	d.WaitHealthy()
	d.Add("node-4")
	d.WaitHealthy()
	for i, id := range d.IDs() {
		if i%2 == 0 {
			d.Stop(id)
		} else {
			d.Kill(id)
		}
		d.upgraded[id] = true
		d.Restart(id)
		d.WaitHealthy()
		progress()
	}
	d.PowerOff(d.IDs()...)
	for _, id := range d.IDs() {
		d.Restart(id)
	}
	progress()
}

// Every account ends with exactly the transfers that were accepted.
func TestABankKeepsItsSumThroughFaultsAndADeploy(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		d := deploy(t)
		var want [10]atomic.Int64
		var refused, overdrawn atomic.Int64
		for i := range want {
			d.post("deposit", i, 500, new(int))
			want[i].Store(500)
		}
		d.suffer(func() {
			from, to := mathrand.N(len(want)), mathrand.N(len(want))
			amount, left := 1+mathrand.N(700), 0
			if !d.post("transfer", from, payment{amount, fmt.Sprint(to)}, &left) {
				refused.Add(1)
				return
			}
			want[from].Add(int64(-amount))
			want[to].Add(int64(amount))
			if left < 0 {
				overdrawn.Add(1)
			}
		})
		d.awaitDelivery()
		for i := range want {
			var got int64
			if d.post("deposit", i, 0, &got); got != want[i].Load() {
				t.Errorf("account %d has %d, want %d", i, got, want[i].Load())
			}
		}
		if refused.Load() == 0 || overdrawn.Load() == 0 {
			t.Errorf("%d refusals and %d overdrafts: the transfers did not meet both rules", refused.Load(), overdrawn.Load())
		}
	})
}

// Workers drop a third of their jobs. Each job that was put must be done in time exactly once.
func TestAQueueLosesNoJobThroughFaultsAndADeploy(t *testing.T) {
	need.FullSpeed(t)
	synctest.Test(t, func(t *testing.T) {
		d := deploy(t)
		const queues = 8
		var mu sync.Mutex
		var put atomic.Int64
		done := map[string]int{}
		work := func(queue int, drop bool) (found bool) {
			var taken lease
			var inTime bool
			found = d.post("take", queue, 500*time.Millisecond, &taken)
			if found && !drop {
				d.post("done", queue, taken.Ticket, &inTime)
			}
			mu.Lock()
			defer mu.Unlock()
			if inTime {
				done[taken.Body]++
			}
			return found
		}
		d.suffer(func() {
			if queue := mathrand.N(queues); mathrand.N(3) == 0 {
				d.post("put", queue, fmt.Sprint(put.Add(1)), new(None))
			} else {
				work(queue, mathrand.N(3) == 0)
			}
		})
		for busy := true; busy; {
			d.awaitDelivery()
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
	})
}

// awaitDelivery waits until no timer and no receipt is left.
func (d *deployment) awaitDelivery() {
	d.t.Helper()
	d.WaitHealthy()
	(&bank{t: d.t, kv: d.Client()}).awaitDelivery()
}
