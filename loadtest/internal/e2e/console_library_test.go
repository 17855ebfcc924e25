package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/console"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// libraryApp runs nodes that import clusterkit alone, like the second program of the README.
// With a token, they behave as on a public address.
type libraryApp struct {
	t     *testing.T
	token string
	nodes []*clusterkit.ClusterKit
	// strays counts the requests for the store that have reached the application.
	strays atomic.Int32
}

// add starts the next node. hook is called for each copy that it gets.
func (a *libraryApp) add(hook func()) {
	a.t.Helper()
	o := clusterkit.Options{
		NodeID: fmt.Sprint("node-", len(a.nodes)+1), HTTPAddr: freeport.Addr(a.t), RaftAddr: freeport.Addr(a.t),
		DataDir: a.t.TempDir(), Bootstrap: len(a.nodes) == 0, Token: a.token, Logger: slog.New(slog.DiscardHandler),
		Config: &clusterkit.Config{PartitionCount: 4},
	}
	if a.token != "" {
		o.HTTPAddr = strings.Replace(o.HTTPAddr, "127.0.0.1", "0.0.0.0", 1)
		o.AdvertiseAddr = "127.0.0.1"
		o.Network = new(loopbackOnly)
	}
	if len(a.nodes) > 0 {
		o.JoinAddr = a.nodes[0].Self().IP
	}
	ck, err := clusterkit.NewClusterKit(o)
	must(a.t, "create a node", err)
	a.t.Cleanup(func() { _ = ck.Stop() })
	ck.HandleFunc("/v1/", func(http.ResponseWriter, *http.Request) { a.strays.Add(1) })
	ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) { hook() })
	console.Register(ck, "/console/")
	must(a.t, "start", ck.Start())
	a.nodes = append(a.nodes, ck)
}

func (a *libraryApp) kvctl(ctx context.Context, args ...string) string {
	a.t.Helper()
	cmd := exec.CommandContext(ctx, kvctl, append(args, "--endpoints", a.nodes[0].Self().IP)...)
	cmd.Env = []string{"JOIN_TOKEN=" + a.token, promptExit}
	cmd.Stderr = a.t.Output()
	out, err := cmd.Output()
	must(a.t, fmt.Sprint("kvctl ", args), err)
	return strings.TrimSpace(string(out))
}

func keepCopying(end <-chan struct{}) { <-end }

func TestConsoleWithTheLibraryAlone(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 3*time.Minute)
	app := &libraryApp{t: t}
	app.add(func() {})
	app.add(func() {})
	copying, finish := context.WithCancel(ctx)
	defer finish()
	app.add(func() { go keepCopying(copying.Done()) })

	page := browser(t, ctx, "http://"+app.nodes[0].Self().IP+"/console")
	sees(t, page, "#summary", "4 partitions have too few copies")
	sees(t, page, "#moves", "keepCopying still works")
	sees(t, page, "#warnings", "Warning from node-3: the hook has returned")
	must(t, "look up a key", chromedp.Do(page,
		chromedp.SendKeys(chromedp.CSS("#find input"), "ann"), chromedp.Click(chromedp.CSS("#find button[value=key]"))))
	sees(t, page, "#found", "primary on node-")
	picture(t, page, "console-library.png")
	text, err := chromedp.Run(page, chromedp.Evaluate[string]("document.body.innerText"))
	must(t, "read the page", err)
	for _, ofStore := range []string{"unknown", "Disk", "Requests per second", "by size", "Limit the speed", "prefix"} {
		if strings.Contains(text, ofStore) {
			t.Errorf("the page says %q:\n%s", ofStore, text)
		}
	}

	must(t, "use a phone", chromedp.Do(page, chromedp.EmulateViewport(360, 740)))
	picture(t, page, "console-library-phone.png")
	overflows, err := chromedp.Run(page, chromedp.Evaluate[bool](`[...document.querySelectorAll("html, #moves, #moves *")].some((e) => e.scrollWidth > e.clientWidth)`))
	must(t, "measure", err)
	if overflows {
		t.Error("on a phone, a part of the moves is out of sight")
	}

	finish()
	sees(t, page, "#summary", "All 4 partitions take writes and have all their copies")
	app.kvctl(ctx, "cluster", "wait", "--nodes", "3", "--timeout", "1m")

	// The node that served the page stops. The page goes to another one, and changes the cluster there.
	must(t, "stop", app.nodes[0].Stop())
	await.True(t, "the page of another node", func() bool {
		text, _ := chromedp.Run(page, chromedp.Evaluate[string]("document.body.innerText")) // it fails while the page loads
		return strings.Contains(text, "node-1 is down")
	})
	press(t, page, "#pause")
	press(t, page, "#ask .do")
	sees(t, page, "#still", "All moves are paused")
	if n := app.strays.Load(); n > 0 {
		t.Errorf("the page has sent %d requests to routes of the application", n)
	}
}

func TestConsoleWithTheLibraryAndAToken(t *testing.T) {
	t.Parallel()
	short.Skip(t)
	ctx := within(t, 3*time.Minute)
	app := &libraryApp{t: t, token: "the-token-of-an-application"}
	app.add(func() {})
	app.add(func() {})
	addr := app.nodes[0].Self().IP
	app.kvctl(ctx, "cluster", "wait", "--nodes", "2", "--timeout", "1m")
	if status := app.kvctl(ctx, "status"); strings.Contains(status, "No answer") {
		t.Errorf("the nodes cannot ask each other:\n%s", status)
	}
	stranger := exec.CommandContext(ctx, kvctl, "status", "--endpoints", addr)
	stranger.Env = []string{promptExit}
	if out, err := stranger.CombinedOutput(); err == nil || !strings.Contains(string(out), "JOIN_TOKEN") {
		t.Errorf("without the token: %v\n%s", err, out)
	}

	page := browser(t, ctx, "http://"+addr+"/console/")
	sees(t, page, "#trouble", "open https://"+addr+"/console/")
	must(t, "use TLS", chromedp.Do(page, chromedp.Navigate("https://"+addr+"/console/")))
	login := func(secret string) {
		sees(t, page, "#login[open]", "kvctl token console")
		must(t, "log in", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#login [name=token]"), secret), chromedp.Click(chromedp.CSS("#login .do"))))
	}
	login("wrong")
	sees(t, page, "#login[open]", "That is not the token")
	login(app.kvctl(ctx, "token", "console"))
	sees(t, page, "#summary", "All 4 partitions take writes")
	press(t, page, "#pause")
	press(t, page, "#ask .do")
	sees(t, page, "#still", "All moves are paused")
}

// loopbackOnly listens on 127.0.0.1 whatever the address says, so no test opens a public port.
type loopbackOnly struct{ net.Dialer }

func (*loopbackOnly) Listen(network, address string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	return net.Listen(network, "127.0.0.1:"+port)
}
