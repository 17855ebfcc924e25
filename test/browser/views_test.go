package browser

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// consoleWorld is a store with one node, and a browser.
type consoleWorld struct {
	ctx, page context.Context
	cluster   *localcluster.Cluster
	kv        *client.Client
}

// TestConsoleViews runs its parts in one browser, which takes long to start. Each part has its own database.
func TestConsoleViews(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 5*time.Minute)
	c := harness.StartCluster(t, ctx, 1, "REPLICATION_FACTOR=1", "PARTITION_COUNT=4")
	w := consoleWorld{ctx: ctx, page: browser(t, ctx, "about:blank"), cluster: c, kv: harness.ClientOf(t, c, 0)}

	t.Run("keys come sorted and in pages", w.checkPages)
	t.Run("the address holds the selection", w.checkAddresses)
	t.Run("collections open in pages", w.checkCollections)
	t.Run("a large value is cut", w.checkLargeValues)
	t.Run("a time to live counts down", w.checkCountdown)
	t.Run("each click reads again", w.checkReadsAgain)
	t.Run("a collection keeps its page until it is gone", w.checkOpenCollection)
	t.Run("reads are repeated, and commands are not", w.checkRetries)
	t.Run("a pasted command does what it says", w.checkPastes)
	t.Run("values and long keys are unambiguous", w.checkValues)
	t.Run("replies keep their order and form", w.checkReplies)
	t.Run("names look as in kvctl", w.checkNames)
	t.Run("every character is escaped as in Go", w.checkCharacters)
	t.Run("messages are escaped", w.checkMessages)
	t.Run("charts and events outlive a node", w.checkHistory)
	t.Run("slow requests begin with the worst", w.checkSlowOrder)
	t.Run("no answer is never green", w.checkSilence)
	t.Run("tables fit a phone", w.checkPhone)
}

// open loads the console of the node, with a fragment.
func (w consoleWorld) open(t *testing.T, fragment string) {
	t.Helper()
	w.load(t, "http://"+w.cluster.Nodes()[0].HTTPAddr+"/"+fragment)
	sees(t, w.page, "#summary", "Healthy: 4 partitions available")
}

// load opens an address in a new page, also if only its fragment differs from the current one.
func (w consoleWorld) load(t *testing.T, url string) {
	t.Helper()
	visit(t, w.page, "about:blank")
	visit(t, w.page, url)
}

func (w consoleWorld) run(t *testing.T, database int, command ...string) {
	t.Helper()
	_, err := w.kv.Database(database).Command(w.ctx, command...)
	must(t, command[0], err)
}

func choosesDatabase(t *testing.T, page context.Context, database int) {
	t.Helper()
	const choose = `document.forms.find.db.value = %d; document.forms.find.db.dispatchEvent(new Event("change"))`
	evaluate[bool](t, page, fmt.Sprintf(choose, database))
	sees(t, page, "#command-database", fmt.Sprint("in database ", database))
}

// seesKeys waits until the list has the keys user:FIRST to user:LAST, in this order.
func seesKeys(t *testing.T, page context.Context, first, last int) {
	t.Helper()
	var want []string
	for i := first; i <= last; i++ {
		want = append(want, fmt.Sprintf("user:%03d", i))
	}
	await.NoError(t, fmt.Sprintf("the keys %d to %d", first, last), func() error {
		if got := evaluate[string](t, page, `[...document.querySelectorAll("#keys a")].map((a) => a.innerText).join()`); got != strings.Join(want, ",") {
			return fmt.Errorf("the list has %s", got)
		}
		return nil
	})
}

func (w consoleWorld) checkPages(t *testing.T) {
	users := []string{"MSET", "other", "v", "zebra", "v"}
	for i := range 120 {
		users = append(users, fmt.Sprintf("user:%03d", i), "Ann")
	}
	w.run(t, 1, users...)
	w.run(t, 1, "EXPIRE", "user:001", "262800") // three days and an hour

	w.open(t, "#data")
	choosesDatabase(t, w.page, 1)
	sees(t, w.page, "#key-count", "122 keys")
	finds(t, w.page, "prefix", "user:")
	seesKeys(t, w.page, 0, 49)
	sees(t, w.page, "#keys tr:nth-child(2)", "string\t")
	sees(t, w.page, "#keys tr:nth-child(2)", "\u00a0B\t3 d ")
	sees(t, w.page, "#keys tr:nth-child(3)", "\u00a0B\tnone\tAnn")
	for _, step := range []struct {
		button      string
		first, last int
		links       int
	}{{"next", 50, 99, 2}, {"next", 100, 119, 1}, {"previous", 50, 99, 2}, {"previous", 0, 49, 1}} {
		click(t, w.page, "#"+step.button+"-keys")
		seesKeys(t, w.page, step.first, step.last)
		if links := count(t, w.page, "#key-list .bar a[href]"); links != step.links {
			t.Errorf("the page from key %d leads to %d others, want %d", step.first, links, step.links)
		}
	}
}

func (w consoleWorld) checkAddresses(t *testing.T) {
	w.run(t, 2, "MSET", "a:1", "first", "a:2", "second", "b", "third")
	w.open(t, "#data?db=2&prefix=a:&key=a:1")
	sees(t, w.page, "#found", "first")
	sees(t, w.page, "#key-count", "2 keys")
	click(t, w.page, "#keys tr:nth-child(2) a")
	sees(t, w.page, "#found", "second")
	opensView(t, w.page, "activity")
	sees(t, w.page, "#summary", "Healthy: 4 partitions available")

	evaluate[bool](t, w.page, "history.go(-2), true")
	sees(t, w.page, "#found", "first")
	evaluate[bool](t, w.page, "history.forward(), true")
	sees(t, w.page, "#found", "second")
	w.load(t, evaluate[string](t, w.page, "location.href"))
	sees(t, w.page, "#found", "second")

	// A command runs in the chosen database, and the view shows its effect.
	runsCommand(t, w.page, "SET a:2 changed", "OK")
	sees(t, w.page, "#found", "changed")

	w.open(t, "#data?db=99&key=%zz")
	sees(t, w.page, "#find-error", "must be between 0 and 15")
	sees(t, w.page, "#found", "Key not found in database 0")
}

// checkCollections stores collections with commands, and looks at them. Their elements must stay text.
func (w consoleWorld) checkCollections(t *testing.T) {
	page := w.page
	w.open(t, "#data?db=3")
	runsCommand(t, page, "INCRBY large 9007199254740993", "9007199254740993")
	runsCommand(t, page, `RPUSH list 'a`, "Argument 3 has unbalanced quotes")
	runsCommand(t, page, `EVAL 'for i = 1, 250 do redis.call("RPUSH", "list", "<b>" .. i) end return "pushed"' 0`, "pushed")
	runsCommand(t, page, `XADD stream 7-1 "a\u0000" <i>`, "7-1")
	runsCommand(t, page, "ZADD zset -inf low", "1")
	runsCommand(t, page, "XRANGE stream - +", `"a\x00"`)
	runsCommand(t, page, `HSET hash "\xff" "a\u202eb"`, "1")
	runsCommand(t, page, "HGETALL hash", `"\xff": "a\u202eb"`)
	runsCommand(t, page, `SADD set "\ud83d\ude00\u200b"`, "1")
	runsCommand(t, page, "HGET list field", "holds a list")
	sees(t, page, "#keys", "250 elements")

	for key, want := range map[string]string{
		"zset":   "low\t-inf",
		"stream": `"a\x00": <i>`,
		"hash":   `"\xff"` + "\t" + `a\u202eb`,
		"set":    `"😀\u200b"`,
	} {
		finds(t, page, "key", key)
		sees(t, page, "#elements", want)
	}
	finds(t, page, "key", "list")
	sees(t, page, "#found", "1 to 100 of 250 elements")
	click(t, page, "#next-elements")
	sees(t, page, "#found", "101 to 200 of 250 elements")
	click(t, page, "#next-elements")
	sees(t, page, "#elements", "249\t<b>250")
	w.run(t, 3, "RPUSH", "list", "late")
	click(t, page, "#previous-elements")
	sees(t, page, "#elements", "100\t<b>101")
	sees(t, page, "#found", "The collection has changed")
	picture(t, page, "console-collection.png")
}

func (w consoleWorld) checkLargeValues(t *testing.T) {
	large := strings.Repeat("x", 512<<10)
	w.run(t, 4, "SET", "string", large)
	w.run(t, 4, "RPUSH", "list", large)
	w.open(t, "#data?db=4&key=string")
	sees(t, w.page, "#found", "Showing the first 64.0\u00a0KiB of 512.0\u00a0KiB")
	finds(t, w.page, "key", "list")
	click(t, w.page, "#elements .more")
	sees(t, w.page, "#elements", "(truncated to 64.0\u00a0KiB)")
	runsCommand(t, w.page, "GET string", "Reply truncated")
	if shown := evaluate[int](t, w.page, "document.body.innerText.length"); shown > len(large)/2 {
		t.Errorf("the page has %d characters", shown)
	}
}

func (w consoleWorld) checkPhone(t *testing.T) {
	key := strings.Repeat("k", 4000)
	w.run(t, 5, "HSET", key, key, key)
	must(t, "use a phone", chromedp.Do(w.page, chromedp.EmulateViewport(360, 740)))
	w.open(t, "#cluster")
	sees(t, w.page, "#partitions", "partition-3")
	fitsTheScreen(t, w.page)

	opensView(t, w.page, "activity")
	await.True(t, "the long key is busy", func() bool {
		w.run(t, 5, "HLEN", key)
		return strings.Contains(evaluate[string](t, w.page, `document.querySelector("#busy-keys").innerText`), `kkk"...`)
	})
	fitsTheScreen(t, w.page)

	w.open(t, "#data?db=5&key="+key)
	sees(t, w.page, "#elements", "more")
	runsCommand(t, w.page, "HKEYS "+key, key)
	sees(t, w.page, "#keys", "hash")
	fitsTheScreen(t, w.page)
	picture(t, w.page, "console-phone.png")
}
