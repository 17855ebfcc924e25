package browser

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestCapacityWithoutAMajority looks at a cluster with users through one node, while the others
// accept connections and never answer.
func TestCapacityWithoutAMajority(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	c, joinToken := harness.StartSecure(t, ctx, kvnode)
	run := func(env string, args ...string) string {
		cmd := exec.CommandContext(ctx, kvctl, append([]string{"--endpoints", c.Nodes()[0].HTTPAddr}, args...)...)
		cmd.Env = []string{env}
		out, _ := cmd.CombinedOutput() // the cluster is unhealthy
		return strings.Join(strings.Fields(string(out)), " ")
	}
	token := run("JOIN_TOKEN="+joinToken, "user", "create", "ann", "--role", "read-only")
	token = regexp.MustCompile(`\S+\.\S{20,}`).FindString(token)

	// Each node gets a third of the requests, and forwards most of them.
	const keys = 120
	for i, n := range c.Nodes() {
		owner := harness.CallerOf(t, n, identity.Login{JoinToken: joinToken})
		for key := i; key < keys; key += 3 {
			await.True(t, "a key is written", func() bool {
				status, _ := owner.Do("PUT", fmt.Sprintf("%sk%03d", kvwire.PathKV, key), "v")
				return status < 300
			})
		}
	}
	page := browser(t, ctx, "https://"+c.Nodes()[0].HTTPAddr)
	sees(t, page, "#login[open]", "kvctl user create")
	must(t, "log in", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#login [name=token]"), token), chromedp.Click(chromedp.CSS("#login .do"))))
	sees(t, page, "#total", "120 keys, 600")
	sees(t, page, "#node-node-2 dl", "free of")
	opensView(t, page, "activity")
	sees(t, page, "#seen-by", "cluster-wide")
	if count(t, page, "#partitions tbody tr") != 4 || count(t, page, "#requests text.value") < 2 || count(t, page, "#latencies text.time") < 2 {
		t.Error("the page lacks partitions, or labels of the axes")
	}
	opensView(t, page, "cluster")

	viewer := harness.CallerOf(t, c.Nodes()[0], identity.Login{Token: token})
	await.True(t, "the history has the requests to all nodes", func() bool {
		var hour api.History
		_, body := viewer.Do("GET", kvwire.PathHistory+"?cluster=true", "")
		must(t, "decode", json.Unmarshal([]byte(body), &hour))
		requests := uint64(0)
		for _, s := range hour.Samples {
			requests += s.Requests - s.Errors
		}
		if requests > keys*3/2 { // a few writes may have been repeated
			t.Fatalf("%d writes count as %d requests", keys, requests)
		}
		return requests >= keys
	})

	must(t, "pause", c.Pause(1))
	must(t, "pause", c.Pause(2))
	sees(t, page, "#summary", "no response from node-2, node-3; no Raft leader")
	sees(t, page, "#node-node-1 p", "up")
	sees(t, page, "#node-node-3", "UNREACHABLE")
	sees(t, page, "#node-node-3 dl", "unknown")
	picture(t, page, "console-minority.png")
	down := regexp.MustCompile(`node-1 \S+ yes .* node-2 \S+ NO .* node-3 \S+ NO .* 1 of 3 nodes answer`)
	if got := run("KVCTL_TOKEN="+token, "status"); !down.MatchString(got) {
		t.Errorf("the status is: %s", got)
	}

	const rollCall = "no quorum: 1 of 3 voters reachable (node-1). No response from node-2, node-3"
	sees(t, page, "#warnings", rollCall)
	await.True(t, "a refused read names the voters", func() bool {
		_, body := viewer.Do("GET", kvwire.PathScan, "")
		return strings.Contains(body, rollCall)
	})

	// After a restart, the survivor has no map.
	must(t, "kill", c.Kill9(ctx, 0))
	must(t, "restart", c.Restart(ctx, 0))
	sees(t, page, "#trouble", rollCall)
	for _, login := range []string{"JOIN_TOKEN=" + joinToken, "KVCTL_TOKEN=" + token} {
		await.True(t, "kvctl names the node that answers", func() bool { return strings.Contains(run(login, "status", "--timeout", "1s"), rollCall) })
	}
}
