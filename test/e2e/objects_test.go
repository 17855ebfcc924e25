package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// application is an example on package objects, as processes.
type application struct {
	t        *testing.T
	nodes    []*harness.App
	addrs    []string
	http     *http.Client
	store    *client.Client
	requests atomic.Int64
}

func (a *application) start(binary string) {
	nodes, target := harness.StartApps(a.t, binary)
	store, err := client.New(client.Config{Endpoints: target.Addrs})
	must(a.t, "client", err)
	a.t.Cleanup(store.Close)
	a.t.Cleanup(target.HTTP.CloseIdleConnections)
	a.nodes, a.addrs, a.http, a.store = nodes, target.Addrs, target.HTTP, store
}

// post repeats a request on any node until its method has accepted or refused it.
func (a *application) post(path string, result any, form url.Values) (accepted bool) {
	form.Set("request", strconv.FormatInt(a.requests.Add(1), 10))
	await.True(a.t, "an answer to "+path, func() bool {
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
	return accepted
}

func (a *application) values(prefix string) (all map[string][]byte) {
	await.True(a.t, "a scan", func() bool {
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
	await.True(a.t, "all timers", func() bool { return len(a.values(api.TimerPrefix))+len(a.values(kvwire.ReceiptPrefix)) == 0 })
}

func (a *application) kvctl(args ...string) {
	harness.Kvctl{Endpoints: a.addrs}.Run(a.t, a.t.Context(), args...)
}

// kvctl copies a bank with transfers that are under way. Each arrives once in the new cluster, also
// if the restore is repeated.
func TestARestoredBankKeepsItsSum(t *testing.T) {
	t.Parallel()
	need.Time(t)
	a := &application{t: t}
	a.start(gobuild.Program(t, "examples/bank"))
	var want [20]int64
	for i := range want {
		a.post(fmt.Sprintf("/accounts/%d/deposit", i), &want[i], url.Values{"amount": {"1000"}})
	}
	a.kvctl("set", kvwire.TimersPausedKey, "1")
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		from, to := random.IntN(len(want)), random.IntN(len(want))
		amount := 1 + random.Int64N(700)
		form := url.Values{"to": {fmt.Sprint(to)}, "amount": {fmt.Sprint(amount)}}
		if a.post(fmt.Sprintf("/accounts/%d/transfer", from), new(int64), form) {
			want[from] -= amount
			want[to] += amount
		}
	}
	for key := range a.values(api.TimerPrefix) { // as if this cluster had been restored itself
		_, err := a.store.Set(t.Context(), "object.imported/"+api.TimerPrefix+key, []byte("1"))
		must(t, "set", err)
	}
	check := func() {
		t.Helper()
		a.awaitTimers()
		stored := a.values(kvwire.ObjectPrefix + "account/")
		for i := range want {
			var got struct{ Balance int64 }
			if err := json.Unmarshal(stored[fmt.Sprint(i)], &got); err != nil || got.Balance != want[i] {
				t.Errorf("account %d has %d, want %d: %v", i, got.Balance, want[i], err)
			}
		}
	}

	backup := filepath.Join(t.TempDir(), "backup")
	a.kvctl("backup", backup)
	for _, n := range a.nodes {
		n.End(syscall.SIGKILL)
	}
	a.start(a.nodes[0].Binary)
	a.kvctl("restore", backup)
	check()
	a.kvctl("restore", backup, "--continue", "--allow-partial") // the timers have changed the accounts
	check()
}

// Transfers and their timers keep running while kvctl copies the bank.
func TestABankThatIsCopiedUnderLoadKeepsItsSum(t *testing.T) {
	t.Parallel()
	need.Time(t)
	const accounts, balance = 10, 1000
	a := &application{t: t}
	a.start(gobuild.Program(t, "examples/bank"))
	for i := range accounts {
		a.post(fmt.Sprintf("/accounts/%d/deposit", i), new(int64), url.Values{"amount": {fmt.Sprint(balance)}})
	}
	backup := filepath.Join(t.TempDir(), "backup")
	export := filepath.Join(t.TempDir(), "all.jsonl")
	a.whileTransferring(accounts, func() {
		a.kvctl("backup", backup)
		a.kvctl("export", export)
	})

	for command, source := range map[string]string{"restore": backup, "import": export} {
		for _, n := range a.nodes {
			n.End(syscall.SIGKILL)
		}
		a.start(a.nodes[0].Binary)
		a.kvctl(command, source)
		a.awaitTimers()
		sum := 0
		for _, value := range a.values(kvwire.ObjectPrefix + "account/") {
			var account struct{ Balance int }
			must(t, "decode an account", json.Unmarshal(value, &account))
			sum += account.Balance
		}
		if sum != accounts*balance {
			t.Errorf("after the %s, the sum is %d, want %d", command, sum, accounts*balance)
		}
	}
}

// whileTransferring calls f while each account sends transfers to random others.
func (a *application) whileTransferring(accounts int, f func()) {
	var stopped atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stopped.Store(true)
	for from := range accounts {
		clients.Go(func() {
			for !stopped.Load() {
				form := url.Values{"to": {fmt.Sprint(rand.N(accounts))}, "amount": {fmt.Sprint(1 + rand.N(20))}}
				a.post(fmt.Sprintf("/accounts/%d/transfer", from), new(int64), form)
			}
		})
	}
	f()
}
