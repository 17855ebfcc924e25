package golden

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// bankData is what the clients of testdata/programs/bank have done.
type bankData struct {
	Membership string
	// Balances are those after all timers have fired.
	Balances map[string]int
	// Requests is the last request ID.
	Requests int
}

const bankAccounts = 12

// Each stored timer fires once.
func TestObjectsOpen(t *testing.T) {
	t.Parallel()
	eachArchive(t, "objects-killed", withTransactions, func(t *testing.T, a archive) {
		data := &bankData{}
		c := newCluster(t, localcluster.Options{Binary: program(t, "bank"), Dir: a.unpack(t, data)})
		c.startAll()
		c.checkUpgraded(data.Membership)
		if timers := c.countKeys(api.TimerPrefix); timers < bankAccounts {
			t.Fatalf("only %d timers are stored", timers)
		}
		must(t, "resume the timers", c.owner.Delete(c.ctx, kvwire.TimersPausedKey))
		c.checkBank(data)
		c.checkReplicas()
	})
}

func TestObjectsBackupIsRestored(t *testing.T) {
	t.Parallel()
	eachArchive(t, "objects-backup", withTransactions, func(t *testing.T, a archive) {
		data := &bankData{}
		backup := filepath.Join(a.unpack(t, data), "backup")
		c := newCluster(t, localcluster.Options{Binary: program(t, "bank"), Dir: testdisk.TempDir(t)})
		c.startAll()
		c.ctl("restore", backup)
		c.checkBank(data)
	})
}

// transfer pays from each account to the next one.
func (c *cluster) transfer(data *bankData) {
	c.t.Helper()
	for i := range bankAccounts {
		from := strings.Repeat("a", 1+i)
		to := strings.Repeat("a", 1+(i+1)%bankAccounts)
		data.Requests++
		c.request(c.Nodes()[0], http.MethodPost, fmt.Sprintf("/accounts/%s/transfer/%s/%d", from, to, data.Requests), "")
		data.Balances[from] -= len(to)
		data.Balances[to] += len(to)
	}
}

func (c *cluster) countKeys(prefix string) int {
	c.t.Helper()
	return len(harness.ScanKeys(c.t, c.ctx, c.owner, prefix, client.ScanOptions{Newer: true}))
}

// checkBank makes more transfers, waits for all timers, and then compares the balances.
func (c *cluster) checkBank(data *bankData) {
	c.t.Helper()
	c.transfer(data)
	await.True(c.t, "all timers", func() bool { return c.countKeys(api.TimerPrefix) == 0 })
	for account, want := range data.Balances {
		got := strings.TrimSpace(c.request(c.Nodes()[0], http.MethodGet, "/accounts/"+account, ""))
		if got != fmt.Sprint(want) {
			c.t.Errorf("account %s has %s, want %d", account, got, want)
		}
	}
}
