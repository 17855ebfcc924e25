package browser

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// TestConsole shows what a person sees while nodes die, return, are drained, leave and join.
func TestConsole(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "REPLICATION_FACTOR=2", "PARTITION_COUNT=8", "SLOW_REQUEST=200ms")
	harness.WaitBalanced(t, ctx, c)
	page := browser(t, ctx, "http://"+c.Nodes()[0].HTTPAddr)
	const healthy = "Healthy: 8 partitions available and fully replicated"
	sees(t, page, "#summary", healthy)
	sees(t, page, "#node-node-2", "up")
	tellsARebalanceFromTrouble(t, page)

	_, err := harness.ClientOf(t, c, 0).Set(ctx, "greeting", []byte("hello from the test"))
	must(t, "set", err)
	opensView(t, page, "activity")
	seesABusyKey(t, ctx, page, harness.ClientOf(t, c, 0))
	seesASlowClient(t, ctx, page, c.Nodes()[1].HTTPAddr)
	opensView(t, page, "cluster")

	// The node that served the page dies. The page asks another one.
	must(t, "kill", c.Kill9(ctx, 0))
	sees(t, page, "#summary", "node-1 is down")
	sees(t, page, "#node-node-1", "DOWN")
	await.True(t, "the page names the survivor that it asks", func() bool {
		text, err := chromedp.Run(page, chromedp.Evaluate[string](`document.querySelector("#cluster").innerText`))
		must(t, "read #cluster", err)
		return strings.Contains(text, "connected to "+c.Nodes()[1].HTTPAddr) || strings.Contains(text, "connected to "+c.Nodes()[2].HTTPAddr)
	})
	picture(t, page, "console-failover.png")
	opensView(t, page, "data")
	finds(t, page, "key", "greeting")
	sees(t, page, "#found", "hello from the test")
	sees(t, page, "#summary", "node-1 is down")
	opensView(t, page, "cluster")
	must(t, "restart", c.Restart(ctx, 0))
	sees(t, page, "#summary", healthy)

	// An operator moves the data off a node, and sees the plan first.
	press(t, page, `[data-action="Drain… node-3"]`)
	sees(t, page, "#ask", "Drain node-3?")
	sees(t, page, "#ask", "replicas will be migrated to other nodes")
	picture(t, page, "console-drain.png")
	press(t, page, "#ask .do")
	sees(t, page, "#node-node-3", "draining")
	await.True(t, "node-3 has no copies", func() bool { return count(t, page, "#node-node-3 .copy") == 0 })
	sees(t, page, "#summary", healthy)

	// The empty node leaves the cluster, and a new one joins.
	press(t, page, `[data-action="Remove… node-3"]`)
	sees(t, page, "#ask", "Remove node-3 from the cluster?")
	press(t, page, "#ask .do")
	await.True(t, "node-3 is gone", func() bool { return count(t, page, "#node-node-3") == 0 })
	must(t, "end", c.Left(ctx, 2))
	harness.Join(t, ctx, c)
	sees(t, page, "#node-node-4", "up")
	await.True(t, "node-4 has a primary", func() bool { return count(t, page, "#node-node-4 .primary") > 0 })
	sees(t, page, "#summary", healthy)
	opensView(t, page, "activity")
	sees(t, page, "#events", "node-1 is down")
	sees(t, page, "#series", "node-2")
}

// seesABusyKey writes a key until the page names it. Its name must stay text there, and be escaped.
func seesABusyKey(t *testing.T, ctx, page context.Context, kv *client.Client) {
	t.Helper()
	const key = "<b>busy</b>\u202e"
	await.NoError(t, "the page to name the busy key", func() error {
		if _, err := kv.Set(ctx, key, []byte("again")); err != nil {
			return err
		}
		shown, err := chromedp.Run(page, chromedp.Evaluate[string](`document.querySelector("#busy-keys").innerText`))
		if err != nil || strings.Contains(shown, strconv.Quote(key)) {
			return err
		}
		return fmt.Errorf("it names: %s", shown)
	})
}

// seesASlowClient uploads a value slowly, to another node than that of the page. The name of the client and its key
// must stay text there, and be escaped.
func seesASlowClient(t *testing.T, ctx, page context.Context, addr string) {
	t.Helper()
	const key, name = "<i>slow</i>\u202e", "<img src=x>\u202e"
	upload := func() {
		body, rest := io.Pipe()
		time.AfterFunc(time.Second, func() {
			_, err := rest.Write(make([]byte, 900_000))
			rest.CloseWithError(err)
		})
		request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+addr+"/v1/kv/"+url.PathEscape(key), body)
		must(t, "make a request", err)
		request.Header.Set("User-Agent", name)
		response, err := http.DefaultClient.Do(request)
		must(t, "upload", err)
		response.Body.Close()
	}
	await.True(t, "the page to name the client", func() bool {
		upload()
		isRanked := strings.Contains(evaluate[string](t, page, `document.querySelector("#clients").innerText`), strconv.Quote(name))
		return isRanked && strings.Contains(evaluate[string](t, page, `document.querySelector("#slow").innerText`), "client: ")
	})
	for _, text := range []string{strconv.Quote(key), strconv.Quote(name), "http 127.0.0.1:", "node-2"} {
		sees(t, page, "#slow", text)
	}
	sees(t, page, "#slow-causes", "waited for")
	if count(t, page, ":is(#slow, #clients) :is(img, i)") > 0 {
		t.Error("a name has become markup")
	}
	picture(t, page, "console-slow.png")
}

// TestConsoleNeedsAUser logs in as a read-only user with a prefix, and sees the cluster and those keys.
func TestConsoleNeedsAUser(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 4*time.Minute)
	c, joinToken := harness.StartSecure(t, ctx, kvnode)
	created := harness.Kvctl{Endpoints: c.Endpoints(), Token: joinToken}.Run(t, ctx, "user", "create", "ann", "--role", "read-only", "--prefix", "user:")
	page := browser(t, ctx, "https://"+c.Nodes()[0].HTTPAddr)
	login := func(secret string) {
		sees(t, page, "#login[open]", "kvctl user create")
		must(t, "log in", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#login [name=token]"), secret), chromedp.Click(chromedp.CSS("#login .do"))))
	}
	login("wrong")
	login(created)
	sees(t, page, "#summary", "Healthy: 4 partitions available")
	press(t, page, `[data-action="Drain… node-3"]`)
	sees(t, page, "#refusal", "ann")
	opensView(t, page, "data")
	sees(t, page, "#keys", `user ann may only use keys that begin with ["user:"]`)
	finds(t, page, "prefix", "user:absent")
	sees(t, page, "#keys", "No keys in database 0 match the prefix user:absent")
	runsCommand(t, page, "HSET user:1 name Ann", "user ann has the role read-only")
	choosesDatabase(t, page, 1)
	sees(t, page, "#keys", "user ann may only use database 0")
}
