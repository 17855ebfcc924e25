package browser

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/console"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// libraryApp runs nodes that import clusterkit alone, like the second program of the README.
// With a token, they behave as on a public address.
type libraryApp struct {
	t     *testing.T
	token string
	nodes []*clusterkit.ClusterKit
	// strays counts the requests for the store that have reached the application.
	strays atomic.Int32
	// storage replaces the hook, if it is set.
	storage *clusterkit.Storage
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
	if a.storage != nil {
		ck.CopyPartitions(*a.storage)
	} else {
		ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) { hook() })
	}
	console.Register(ck, "/console/")
	must(a.t, "start", ck.Start())
	a.nodes = append(a.nodes, ck)
}

func (a *libraryApp) kvctl(ctx context.Context, args ...string) string {
	a.t.Helper()
	out, err := a.tryKvctl(ctx, args...)
	must(a.t, fmt.Sprint("kvctl ", args), err)
	return out
}

func (a *libraryApp) tryKvctl(ctx context.Context, args ...string) (string, error) {
	return harness.Kvctl{Endpoints: []string{a.nodes[0].Self().IP}, Token: a.token}.Try(a.t, ctx, args...)
}

func keepCopying(end <-chan struct{}) { <-end }

func TestConsoleWithTheLibraryAlone(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	app := &libraryApp{t: t}
	app.add(func() {})
	app.add(func() {})
	copying, finish := context.WithCancel(ctx)
	defer finish()
	app.add(func() { go keepCopying(copying.Done()) })

	page := browser(t, ctx, "http://"+app.nodes[0].Self().IP+"/console#data") // the library has no such view
	sees(t, page, "#summary", "4 partitions are under-replicated")
	sees(t, page, "#moves", "keepCopying is still running")
	sees(t, page, "#warnings", "Warning from node-3: the hook has returned")
	sees(t, page, "#moves", "with the source node-")
	must(t, "look up a key", chromedp.Do(page,
		chromedp.SendKeys(chromedp.CSS("#locate input"), "ann"), chromedp.Click(chromedp.CSS("#locate button"))))
	sees(t, page, "#place", "primary on node-")
	picture(t, page, "console-library.png")
	text, err := chromedp.Run(page, chromedp.Evaluate[string]("document.body.innerText"))
	must(t, "read the page", err)
	for _, ofStore := range []string{"unknown", "Disk", "Throughput", "by size", "Throttle", "Activity", "Database"} {
		if strings.Contains(text, ofStore) {
			t.Errorf("the page says %q:\n%s", ofStore, text)
		}
	}

	must(t, "use a phone", chromedp.Do(page, chromedp.EmulateViewport(360, 740)))
	picture(t, page, "console-library-phone.png")
	fitsTheScreen(t, page)

	finish()
	sees(t, page, "#summary", "Healthy: 4 partitions available and fully replicated")
	app.kvctl(ctx, "cluster", "wait", "--nodes", "3", "--timeout", "1m")

	// The node that served the page stops. The page goes to another one, and changes the cluster there.
	host := hostOf(t, page)
	serving := app.nodes[slices.IndexFunc(app.nodes, func(n *clusterkit.ClusterKit) bool { return n.Self().IP == host })]
	down := serving.Self().ID + " is down"
	must(t, "stop", serving.Stop())
	leaves(t, page, host)
	sees(t, page, "#summary", down)
	pressWithKeyboard(t, page, "#pause")
	press(t, page, "#ask .do")
	sees(t, page, "#still", "Rebalancing is paused")
	if n := app.strays.Load(); n > 0 {
		t.Errorf("the page has sent %d requests to routes of the application", n)
	}
}

// megabytes returns a storage in which each partition has the first of the items "a" to "p", with a
// megabyte each. lastKey is the last one at the start.
func megabytes(lastKey string) *clusterkit.Storage {
	var lastKeys sync.Map // by partition ID
	return &clusterkit.Storage{
		Read: func(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
			last, _ := lastKeys.LoadOrStore(partitionID, lastKey)
			for key := 'a'; string(key) <= last.(string); key++ {
				if string(key) > after && !yield(clusterkit.Item{Key: string(key), Value: make([]byte, 1e6), Version: clusterkit.Version{Epoch: 1}}) {
					break
				}
			}
			return nil
		},
		Store: func(_ context.Context, partitionID string, items []clusterkit.Item) error {
			lastKeys.Store(partitionID, items[len(items)-1].Key)
			return nil
		},
		Delete: func(context.Context, string) error { return nil },
	}
}

func TestConsoleShowsAndLimitsTheCopier(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	app := &libraryApp{t: t, storage: megabytes("p")}
	app.add(nil)
	page := browser(t, ctx, "http://"+app.nodes[0].Self().IP+"/console")
	sees(t, page, "#throttle", "Throttle")
	pressWithKeyboard(t, page, "#throttle")
	must(t, "enter a rate", chromedp.Do(page, chromedp.SendKeys(chromedp.CSS("#ask input"), "0.2")))
	press(t, page, "#ask .do")
	await.True(t, "the limit", func() bool { return strings.Contains(app.kvctl(ctx, "migration", "throttle"), "195.3 KiB/s") })

	app.storage = megabytes("")
	app.add(nil)
	progress := regexp.MustCompile(`of 15\.3.MiB\s+[\d.]+.KiB/s\s+\d+.s\s+copying`)
	await.NoError(t, "bytes, rate and time left", func() error {
		text, err := chromedp.Run(page, chromedp.Evaluate[string](`document.querySelector("#moves").innerText`))
		if err == nil && !progress.MatchString(text) {
			err = errors.New(text)
		}
		return err
	})
	picture(t, page, "console-copier.png")
	app.kvctl(ctx, "migration", "throttle", "--reset")
	sees(t, page, "#still", "No migrations in progress")
	if n := app.strays.Load(); n > 0 {
		t.Errorf("the page has sent %d requests to routes of the application", n)
	}
}

func TestConsoleWithTheLibraryAndAToken(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	app := &libraryApp{t: t, token: "the-token-of-an-application"}
	app.add(func() {})
	app.add(func() {})
	addr := app.nodes[0].Self().IP
	app.kvctl(ctx, "cluster", "wait", "--nodes", "2", "--timeout", "1m")
	await.NoError(t, "a healthy cluster whose nodes can ask each other", func() error {
		status, err := app.tryKvctl(ctx, "status")
		if strings.Contains(status, "No answer") {
			return errors.New(status)
		}
		return err
	})
	stranger := exec.CommandContext(ctx, kvctl, "status", "--endpoints", addr)
	stranger.Env = []string{harness.PromptExit}
	if out, err := stranger.CombinedOutput(); err == nil || !strings.Contains(string(out), "JOIN_TOKEN") {
		t.Errorf("without the token: %v\n%s", err, out)
	}

	page := browser(t, ctx, "http://"+addr+"/console/")
	sees(t, page, "#trouble", "open https://"+addr+"/console/")
	visit(t, page, "https://"+addr+"/console/")
	login := func(secret string) {
		sees(t, page, "#login[open]", "kvctl token console")
		must(t, "log in", chromedp.Do(page, chromedp.SetValue(chromedp.CSS("#login [name=token]"), secret), chromedp.Click(chromedp.CSS("#login .do"))))
	}
	login("wrong")
	sees(t, page, "#login[open]", "Invalid console token")
	login(app.kvctl(ctx, "token", "console"))
	sees(t, page, "#summary", "Healthy: 4 partitions available")
	pressWithKeyboard(t, page, "#pause")
	press(t, page, "#ask .do")
	sees(t, page, "#still", "Rebalancing is paused")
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
