//go:build compat

package e2e

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// objectsSince is the protocol version of the first release with package objects.
const objectsSince = 2

// bank is a cluster of examples/bank. A transfer debits at once, and credits with a timer.
type bank struct {
	*application
	balances [12]int64
}

// startBank starts the example of a release.
func startBank(t *testing.T, r release.Release) *bank {
	b := &bank{application: &application{t: t}}
	b.start(release.Build(t, r.Commit, "examples/bank"))
	for i := range b.balances {
		b.post(fmt.Sprintf("/accounts/%d/deposit", i), &b.balances[i], url.Values{"amount": {"1000"}})
	}
	return b
}

// transfer moves another amount from each account to the next.
func (b *bank) transfer() {
	b.t.Helper()
	for from := range b.balances {
		to, amount := (from+1)%len(b.balances), int64(from+1)
		form := url.Values{"to": {fmt.Sprint(to)}, "amount": {fmt.Sprint(amount)}}
		if !b.post(fmt.Sprintf("/accounts/%d/transfer", from), new(int64), form) {
			b.t.Fatalf("account %d refuses a transfer", from)
		}
		b.balances[from] -= amount
		b.balances[to] += amount
	}
}

// leaveTimers makes transfers whose timers stay stored, because all timers are paused.
func (b *bank) leaveTimers() {
	b.t.Helper()
	b.kvctl("set", api.TimersPausedKey, "1")
	// The nodes notice the pause after a moment.
	await.True(b.t, "stored timers", func() bool {
		b.transfer()
		return len(b.values(api.TimerPrefix)) >= 2*len(b.balances)
	})
}

// check waits for all timers, and then compares the balances.
func (b *bank) check() {
	b.t.Helper()
	b.awaitTimers()
	stored := b.values(api.ObjectPrefix + "account/")
	for i, want := range b.balances {
		var got struct{ Balance int64 }
		must(b.t, "read an account", json.Unmarshal(stored[fmt.Sprint(i)], &got))
		if got.Balance != want {
			b.t.Errorf("account %d has %d, want %d", i, got.Balance, want)
		}
	}
}

func TestCompatObjects(t *testing.T) {
	eachRelease(t, objectsSince, func(t *testing.T, r release.Release) {
		today := gobuild.Program(t, "examples/bank")
		t.Run("full stop", func(t *testing.T) {
			t.Parallel()
			upgradeStoppedBank(t, r, today)
		})
		t.Run("node by node", func(t *testing.T) {
			t.Parallel()
			b := startBank(t, r)
			for _, n := range b.nodes {
				b.transfer()
				replaceProgram(today, syscall.SIGTERM, n)
			}
			b.transfer()
			b.check()
		})
		t.Run("backup", func(t *testing.T) {
			t.Parallel()
			b, dir := startBank(t, r), t.TempDir()
			b.leaveTimers()
			out, err := exec.CommandContext(t.Context(), programsOf(t, r).kvctl, "backup", dir, "--endpoints", strings.Join(b.addrs, ",")).CombinedOutput()
			must(t, string(out), err)
			for _, n := range b.nodes {
				n.End(syscall.SIGKILL)
			}
			b.start(today)
			b.kvctl("restore", dir)
			b.check()
		})
	})
}

// upgradeStoppedBank kills the bank of a release while it has timers, and starts another build
// on its data. Each timer arrives once, and so does each request that a client repeats.
func upgradeStoppedBank(t *testing.T, r release.Release, binary string) {
	b := startBank(t, r)
	b.leaveTimers()
	replaceProgram(binary, syscall.SIGKILL, b.nodes...)
	b.kvctl("del", api.TimersPausedKey)
	b.check()

	b.requests.Store(0)
	var first int64
	b.post("/accounts/0/deposit", &first, url.Values{"amount": {"1000"}})
	if first != 1000 {
		t.Errorf("a repetition of the first deposit returns %d, want 1000", first)
	}
	b.check()
}
