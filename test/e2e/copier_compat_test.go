//go:build compat

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

// kvContents is what examples/kv must hold, by key. A deleted key has the value "".
type kvContents map[string]string

// grow stores values from a few bytes to half a megabyte through one node, and deletes one of them.
func (c kvContents) grow(n *harness.App) {
	n.Test().Helper()
	first := len(c)
	for i := range 18 {
		key := fmt.Sprintf("k%03d", first+i)
		c[key] = strings.Repeat(key, 1<<i)
		awaitKV(n, http.MethodPut, key, c[key], http.StatusOK)
	}
	deleted := fmt.Sprintf("k%03d", first)
	c[deleted] = ""
	awaitKV(n, http.MethodDelete, deleted, "", http.StatusOK)
}

func (c kvContents) check(n *harness.App) {
	n.Test().Helper()
	for key, want := range c {
		if want == "" {
			awaitKV(n, http.MethodGet, key, "", http.StatusNotFound)
			continue
		}
		await.True(n.Test(), "the value of "+key, func() bool { return await.Get(n.Addr, "/kv/"+key) == want })
	}
}

// awaitKV retries a request to examples/kv until the response has the status.
func awaitKV(n *harness.App, method, key, body string, status int) {
	n.Test().Helper()
	await.NoError(n.Test(), method+" "+key, func() error {
		req, err := http.NewRequestWithContext(n.Test().Context(), method, "http://"+n.Addr+"/kv/"+key, strings.NewReader(body))
		must(n.Test(), "create the request", err)
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != status {
			return fmt.Errorf("status %d, want %d", resp.StatusCode, status)
		}
		return nil
	})
}

// TestCompatCopyPartitions upgrades the library in the last release's examples/kv, node by node. Its data
// are in memory, so each restarted node copies all partitions: new nodes from old ones, and old nodes from new ones.
func TestCompatCopyPartitions(t *testing.T) {
	t.Parallel()
	today := rebuild(t, "examples/kv")
	nodes, _ := harness.StartApps(t, release.Build(t, "examples/kv"))
	items := kvContents{}
	items.grow(nodes[0])
	upgradeApps(nodes, today, func(restarted *harness.App) {
		items.check(restarted)
		items.grow(restarted)
	})
	items.check(nodes[0])
}
