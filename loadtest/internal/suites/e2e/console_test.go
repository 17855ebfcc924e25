package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/loadtest/internal/suites/harness"
)

var screenshots = flag.String("screenshots", "", "directory for pictures of the console")

// browser opens a page in Chromium.
func browser(t *testing.T, ctx context.Context, url string) context.Context {
	t.Helper()
	program := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			program = path
			break
		}
	}
	if program == "" {
		t.Skip("Chromium is not installed")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.NoSandbox, chromedp.IgnoreCertErrors, chromedp.WindowSize(1280, 900))
	options = append(options, chromedp.StartTimeout(2*time.Minute)) // a busy machine needs more than the default
	// As in a browser without automation, a page that fails to load is tried again.
	options = append(options, chromedp.Flag("enable-auto-reload", true))
	// Browsers refuse port 10080 by default, but a node may get it.
	options = append(options, chromedp.Flag("explicitly-allowed-ports", "10080"))
	ctx, cancel := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	must(t, "start Chromium", chromedp.Do(ctx))
	visit(t, ctx, url)
	return ctx
}

// visit opens an address. Tests that create networks change the addresses of this machine, and
// Chromium then drops the requests that are connecting. So visit tries again after that error.
func visit(t *testing.T, page context.Context, url string) {
	t.Helper()
	var err error
	await.True(t, "a network that does not change", func() bool {
		err = chromedp.Do(page, chromedp.Navigate(url))
		return err == nil || !strings.Contains(err.Error(), "ERR_NETWORK_CHANGED")
	})
	must(t, "open "+url, err)
}

// sees waits until the visible text of an element contains a text.
func sees(t *testing.T, page context.Context, selector, text string) {
	t.Helper()
	await.NoError(t, fmt.Sprintf("%s to say %q", selector, text), func() error {
		shown, err := chromedp.Run(page, chromedp.Evaluate[string](fmt.Sprintf("document.querySelector(%q)?.innerText ?? ''", selector)))
		if err != nil || strings.Contains(shown, text) {
			return err
		}
		all, _ := chromedp.Run(page, chromedp.Evaluate[string]("document.body.innerText"))
		address, _ := chromedp.Run(page, chromedp.Evaluate[string]("location.href"))
		return fmt.Errorf("the page at %s says:\n%s", address, all)
	})
}

// hostOf returns the address of the node that has served the page.
func hostOf(t *testing.T, page context.Context) (host string) {
	t.Helper()
	await.NoError(t, "the address of the page", func() (err error) {
		host, err = chromedp.Run(page, chromedp.Evaluate[string]("location.host")) // it fails while the page loads
		return err
	})
	return host
}

// leaves waits until the page is no longer the one that host has served, and shows the cluster again.
func leaves(t *testing.T, page context.Context, host string) {
	t.Helper()
	await.True(t, "the page of another node", func() bool { return hostOf(t, page) != host })
	sees(t, page, "#cluster", "seen through")
}

func picture(t *testing.T, page context.Context, name string) {
	t.Helper()
	if *screenshots == "" {
		return
	}
	image, err := chromedp.Run(page, chromedp.FullScreenshot(100))
	must(t, "take a picture", err)
	must(t, "write", os.WriteFile(filepath.Join(*screenshots, name), image, 0o644))
}

// TestConsole shows what a person sees while nodes die, return, are drained, leave and join.
func TestConsole(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "REPLICATION_FACTOR=2", "PARTITION_COUNT=8")
	balanced(t, ctx, c)
	page := browser(t, ctx, "http://"+c.Nodes()[0].HTTPAddr)
	const healthy = "All 8 partitions take writes and have all their copies"
	sees(t, page, "#summary", healthy)
	sees(t, page, "#node-node-2", "up")

	_, err := harness.ClientOf(t, c, 0).Set(ctx, "greeting", []byte("hello from the test"))
	must(t, "set", err)
	must(t, "look up a key", chromedp.Do(page,
		chromedp.SendKeys(chromedp.CSS("#find input"), "greeting"), chromedp.Click(chromedp.CSS("#find button[value=key]"))))
	sees(t, page, "#found", "hello from the test")
	picture(t, page, "console.png")
	seesABusyKey(t, ctx, page, harness.ClientOf(t, c, 0))
	seesCollections(t, page)

	// The node that served the page dies. The page asks another one.
	must(t, "kill", c.Kill9(ctx, 0))
	sees(t, page, "#summary", "node-1 is down")
	sees(t, page, "#node-node-1", "DOWN")
	await.True(t, "the page names the survivor that it asks", func() bool {
		text, err := chromedp.Run(page, chromedp.Evaluate[string](`document.querySelector("#cluster").innerText`))
		must(t, "read #cluster", err)
		return strings.Contains(text, "seen through "+c.Nodes()[1].HTTPAddr) || strings.Contains(text, "seen through "+c.Nodes()[2].HTTPAddr)
	})
	picture(t, page, "console-failover.png")
	must(t, "restart", c.Restart(ctx, 0))
	sees(t, page, "#summary", healthy)

	// An operator moves the data off a node, and sees the plan first.
	press(t, page, `[data-action="Drain… node-3"]`)
	sees(t, page, "#ask", "Move all data off node-3?")
	sees(t, page, "#ask", "copies will be made on other nodes")
	picture(t, page, "console-drain.png")
	press(t, page, "#ask .do")
	sees(t, page, "#node-node-3", "is being drained")
	await.True(t, "node-3 has no copies", func() bool { return count(t, page, "#node-node-3 .copy") == 0 })
	sees(t, page, "#summary", healthy)

	// The empty node leaves the cluster, and a new one joins.
	press(t, page, `[data-action="Remove… node-3"]`)
	sees(t, page, "#ask", "Remove node-3 from the cluster?")
	press(t, page, "#ask .do")
	await.True(t, "node-3 is gone", func() bool { return count(t, page, "#node-node-3") == 0 })
	must(t, "end", c.Left(ctx, 2))
	join(t, ctx, c)
	sees(t, page, "#node-node-4", "up")
	await.True(t, "node-4 has a primary", func() bool { return count(t, page, "#node-node-4 .primary") > 0 })
	sees(t, page, "#summary", healthy)
}

// seesABusyKey writes a key until the page names it. Its name must stay text there.
func seesABusyKey(t *testing.T, ctx, page context.Context, kv *client.Client) {
	t.Helper()
	const key = "<b>busy</b>"
	await.NoError(t, "the page to name the busy key", func() error {
		if _, err := kv.Set(ctx, key, []byte("again")); err != nil {
			return err
		}
		shown, err := chromedp.Run(page, chromedp.Evaluate[string](`document.querySelector("#busy-keys").innerText`))
		if err != nil || strings.Contains(shown, key) {
			return err
		}
		return fmt.Errorf("it names: %s", shown)
	})
}

// seesCollections stores collections with commands, and looks at them. Their elements must stay text.
func seesCollections(t *testing.T, page context.Context) {
	t.Helper()
	runsCommand(t, page, "INCRBY large 9007199254740993", "9007199254740993")
	runsCommand(t, page, `RPUSH c:list 'a`, "Argument 3 begins with a quote")
	runsCommand(t, page, `EVAL 'for i = 1, 150 do redis.call("RPUSH", "c:list", "<b>" .. i) end return "pushed"' 0`, "pushed")
	runsCommand(t, page, `XADD c:stream 7-1 "a\u0000" <i>`, "7-1")
	runsCommand(t, page, "ZADD c:zset -inf low", "1")
	runsCommand(t, page, "XRANGE c:stream - +", "<i>")
	runsCommand(t, page, "HGET c:list field", "it holds a list")

	look := func(what, key, want string) {
		t.Helper()
		must(t, "type a key", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#find input"), key)))
		press(t, page, "#find button[value="+what+"]")
		sees(t, page, "#found", want)
	}
	look("prefix", "c:", "c:zset\tzset")
	look("key", "c:zset", "low\t-inf")
	look("key", "c:stream", "7-1\tYQA= (base64): <i>")
	look("key", "c:list", "list, 150 elements")
	press(t, page, "#found button")
	sees(t, page, "#found", "149\t<b>150")
	picture(t, page, "console-collection.png")
}

func runsCommand(t *testing.T, page context.Context, line, reply string) {
	t.Helper()
	must(t, "type a command", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#command input"), line)))
	press(t, page, "#command button")
	sees(t, page, "#reply", reply)
}

func press(t *testing.T, page context.Context, selector string) {
	t.Helper()
	must(t, "press "+selector, chromedp.Do(page, chromedp.Click(chromedp.CSS(selector))))
}

// pressWithKeyboard is for a button that may move. A click could miss it.
func pressWithKeyboard(t *testing.T, page context.Context, selector string) {
	t.Helper()
	must(t, "press "+selector, chromedp.Do(page, chromedp.SendKeys(chromedp.CSS(selector), kb.Enter)))
}

func count(t *testing.T, page context.Context, selector string) int {
	t.Helper()
	n, err := chromedp.Run(page, chromedp.Evaluate[int](fmt.Sprintf("document.querySelectorAll(%q).length", selector)))
	must(t, "count "+selector, err)
	return n
}

// checkConsoleLogin logs in as a read-only user, and sees the cluster.
func checkConsoleLogin(t *testing.T, ctx context.Context, c *localcluster.Cluster, joinToken string) {
	user := exec.CommandContext(ctx, kvctl, "user", "create", "ann", "--role", "read-only", "--endpoints", c.Nodes()[0].HTTPAddr)
	user.Env = []string{"JOIN_TOKEN=" + joinToken, promptExit}
	created, err := user.Output()
	must(t, "create a user", err)
	page := browser(t, ctx, "https://"+c.Nodes()[0].HTTPAddr)
	login := func(secret string) {
		sees(t, page, "#login[open]", "This cluster has users")
		must(t, "log in", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#login [name=token]"), secret), chromedp.Click(chromedp.CSS("#login .do"))))
	}
	login("wrong")
	login(strings.TrimSpace(string(created)))
	sees(t, page, "#summary", "All 4 partitions take writes")
	press(t, page, `[data-action="Drain… node-3"]`)
	sees(t, page, "#refusal", "ann")
	runsCommand(t, page, "HSET user:1 name Ann", "user ann has the role read-only")
}
