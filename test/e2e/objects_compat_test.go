//go:build compat

package e2e

import (
	"encoding/json"
	"fmt"
	"net/url"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

// bank is a cluster of examples/bank. A transfer debits at once, and credits with a timer.
type bank struct {
	*application
	balances [12]int64
}

// startBank starts the example of the last release.
func startBank(t *testing.T) *bank {
	b := &bank{application: &application{t: t}}
	b.start(release.Build(t, "examples/bank"))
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

// check waits for all timers, and then compares the balances.
func (b *bank) check() {
	b.t.Helper()
	b.awaitTimers()
	stored := b.values(kvwire.ObjectPrefix + "account/")
	for i, want := range b.balances {
		var got struct{ Balance int64 }
		must(b.t, "read an account", json.Unmarshal(stored[fmt.Sprint(i)], &got))
		if got.Balance != want {
			b.t.Errorf("account %d has %d, want %d", i, got.Balance, want)
		}
	}
}

// Timers that one release has stored fire once, also on a node of the other release.
func TestCompatObjects(t *testing.T) {
	t.Parallel()
	today := rebuild(t, "examples/bank")
	b := startBank(t)
	b.transfer()
	upgradeApps(b.nodes, today, func(*harness.App) { b.transfer() })
	b.check()
}
