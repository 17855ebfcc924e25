package browser

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// hasFocus waits until an element has the focus.
func hasFocus(t *testing.T, page context.Context, id string) {
	t.Helper()
	await.True(t, "the focus on "+id, func() bool { return evaluate[string](t, page, "document.activeElement.id") == id })
}

// pastes offers a text to the field for commands, and reports whether the field would take it.
func pastes(t *testing.T, page context.Context, text string) bool {
	t.Helper()
	const paste = `{
		const clipboardData = new DataTransfer()
		clipboardData.setData("text/plain", %q)
		document.forms.command.line.dispatchEvent(new ClipboardEvent("paste", { clipboardData, cancelable: true }))
	}`
	return evaluate[bool](t, page, fmt.Sprintf(paste, text))
}

func (w consoleWorld) checkCountdown(t *testing.T) {
	w.run(t, 7, "SET", "session", "v", "EX", "865800") // ten days and half an hour
	w.open(t, "#data?db=7&key=session")
	sees(t, w.page, "#keys-read", "as of")
	sees(t, w.page, "#found", "Loaded at")
	sees(t, w.page, "#keys", "session")

	// The clock of the page jumps, so the test does not wait for the key to expire.
	const skipDays = "{ const now = Date.now; Date.now = () => now() + %d * 86400e3; true }"
	evaluate[bool](t, w.page, fmt.Sprintf(skipDays, 5))
	sees(t, w.page, "#keys", "5 d 0 h")
	sees(t, w.page, "#found", "5 d 0 h")
	evaluate[bool](t, w.page, fmt.Sprintf(skipDays, 6))
	sees(t, w.page, "#keys", "expired")
	sees(t, w.page, "#found", "expired")
}

func (w consoleWorld) checkReadsAgain(t *testing.T) {
	w.run(t, 8, "SET", "s", "at first")
	w.open(t, "#data?db=8&key=s")
	sees(t, w.page, "#found", "at first")
	sees(t, w.page, "#key-count", "1 key")

	w.run(t, 8, "SET", "s", "after a click")
	pressWithKeyboard(t, w.page, "#keys a")
	sees(t, w.page, "#found", "after a click")
	hasFocus(t, w.page, "key-name")

	w.run(t, 8, "SET", "s", "after Open")
	finds(t, w.page, "key", "s")
	sees(t, w.page, "#found", "after Open")

	w.run(t, 8, "SET", "s", "after a return")
	opensView(t, w.page, "cluster")
	opensView(t, w.page, "data")
	sees(t, w.page, "#found", "after a return")

	more := []string{"MSET"}
	for i := range 50 {
		more = append(more, fmt.Sprint("s", i), "v")
	}
	w.run(t, 8, more...)
	finds(t, w.page, "prefix", "s")
	sees(t, w.page, "#key-count", "51 keys")
	sees(t, w.page, "#keys", "s49")

	w.run(t, 8, "SET", "sz", "v")
	pressWithKeyboard(t, w.page, "#next-keys")
	sees(t, w.page, "#key-count", "52 keys")
	sees(t, w.page, "#keys", "sz")
	hasFocus(t, w.page, "next-keys")

	finds(t, w.page, "prefix", "s*")
	sees(t, w.page, "#keys", "remove the trailing *")
}

func (w consoleWorld) checkOpenCollection(t *testing.T) {
	members := []string{"ZADD", "scores"}
	for i := range 250 {
		members = append(members, strconv.Itoa(i), fmt.Sprint("m", i))
	}
	w.run(t, 9, members...)
	w.open(t, "#data?db=9&key=scores")
	click(t, w.page, "#next-elements")
	sees(t, w.page, "#found", "101 to 200 of 250 elements")
	runsCommand(t, w.page, "ZADD scores 999 last", "1")
	sees(t, w.page, "#found", "101 to 200 of 251 elements")

	w.run(t, 9, "DEL", "scores")
	pressWithKeyboard(t, w.page, "#next-elements")
	sees(t, w.page, "#found", "This key was deleted or has expired")
	hasFocus(t, w.page, "next-elements")
}

func (w consoleWorld) checkRetries(t *testing.T) {
	w.run(t, 10, "SET", "k", "recovered")
	unavailable := func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "no majority", http.StatusServiceUnavailable)
	}
	proxy := w.newProxy(t)
	proxy.replace(map[string]http.HandlerFunc{"/v1/": unavailable})
	w.load(t, proxy.URL+"/#data?db=10&key=k")
	sees(t, w.page, "#keys", "no majority")
	sees(t, w.page, "#found", "no majority")
	runsCommand(t, w.page, "SET k repeated", "no majority")

	// At first, only the scan works again. The sizes and values of the list come later.
	proxy.replace(map[string]http.HandlerFunc{"/v1/commands": unavailable})
	sees(t, w.page, "#keys", "unknown")
	proxy.replace(nil)
	sees(t, w.page, "#found", "recovered")
	sees(t, w.page, "#key-count", "1 key")
	click(t, w.page, "#close-key")
	sees(t, w.page, "#keys", "recovered")
	sees(t, w.page, "#reply", "no majority")
}

func (w consoleWorld) checkPastes(t *testing.T) {
	w.run(t, 11, "MSET", "'s'", "with apostrophes", "s", "without")
	w.open(t, "#data?db=11")
	sees(t, w.page, "#keys a", `"'s'"`)
	runsCommand(t, w.page, `GET "'s'"`, "with apostrophes")

	if !pastes(t, w.page, "GET s\n") {
		t.Error("the field refuses one line with its line end")
	}
	const lines = "RPUSH m3 a\nRPUSH m3 b"
	if pastes(t, w.page, lines) {
		t.Error("the field takes two lines")
	}
	sees(t, w.page, "#reply", "your text has 2 lines")
	click(t, w.page, "#command button") // that must not run the old command
	sees(t, w.page, "#reply", lines)
	runsCommand(t, w.page, "GET s", "without")
}

func (w consoleWorld) checkValues(t *testing.T) {
	const emoji = "\u2764\ufe0f \U0001f469\u200d\U0001f4bb"
	long := strings.Repeat("k", 100)
	w.run(t, 12, "MSET", "accents", "x"+strings.Repeat("é", 40_000), "bytes", "\xff \\xff \u3164 "+emoji, long+"1", "v", long+"2", "v")
	w.open(t, "#data?db=12")
	sees(t, w.page, "#keys", "éé...")
	sees(t, w.page, "#keys", `101 bytes, ends in "kkkkkkkkkkkkkkk2"`)

	click(t, w.page, "#keys a")
	sees(t, w.page, "#found pre", "xéé")
	if escapes := count(t, w.page, "#found mark"); escapes != 0 {
		t.Errorf("the beginning of a text has %d escapes", escapes)
	}
	click(t, w.page, "#keys tr:nth-child(2) a")
	sees(t, w.page, "#found pre", `\xff \xff \u3164 `+emoji)
	const marked = `[...document.querySelectorAll("#found mark")].map((e) => e.innerText).join()`
	if got := evaluate[string](t, w.page, marked); got != `\xff,\u3164` {
		t.Errorf("the value has these marks: %s", got)
	}
	picture(t, w.page, "console-values.png")
}

func (w consoleWorld) checkReplies(t *testing.T) {
	w.run(t, 13, "HSET", "hash", "10", "a", "2", "b")
	w.run(t, 13, "RPUSH", "list", "first", strings.Repeat("\xff", 300<<10))
	w.open(t, "#data?db=13")
	runsCommand(t, w.page, "HGETALL hash", "{\n  \"10\": \"a\",\n  \"2\": \"b\"\n}")
	runsCommand(t, w.page, "LRANGE list 0 -1", "KiB:\n[\n  \"first\",\n  \"\\xff\\xff")
	choosesDatabase(t, w.page, 14)
	if count(t, w.page, "#reply:not([hidden])") != 0 {
		t.Error("the reply from database 13 stands under the heading of database 14")
	}
}
