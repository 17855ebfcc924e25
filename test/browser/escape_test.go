package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/skshohagmiah/clusterkit/test/harness"
)

// checkNames compares the list of keys with the output of kvctl, and opens each key.
func (w consoleWorld) checkNames(t *testing.T) {
	const database = 6
	long := []string{strings.Repeat("x", 4000), "y\u202e" + strings.Repeat("€", 40)} // the cut divides a character of the second
	keys := append([]string{
		"plain", "a\u202etxt.exe", "zero\u200bwidth", "\ufeffbom", "line\nbreak", "\x00\x1b\x7f", "no\u00a0break", "tag\U000e0041",
		"\xff\xfe", "\xc0\xaf", "\xed\xa0\x80", "\ufffd", `"quoted"`, `back\slash`, "<b>", "%41+&#?=", "..", "a/../b", "日本語😀",
	}, long...)
	slices.Sort(keys)
	for i, key := range keys {
		w.run(t, database, "SET", key, fmt.Sprintf("value %d.", i))
	}
	printed := strings.Split(harness.Ctl(t, w.ctx, w.cluster, "scan", "--sorted", "--db", strconv.Itoa(database)), "\n")

	w.open(t, fmt.Sprint("#data?db=", database))
	sees(t, w.page, "#keys", "plain")
	for i, key := range keys {
		link := fmt.Sprintf("#keys tr:nth-child(%d) a", i+1)
		listed := evaluate[string](t, w.page, fmt.Sprintf("document.querySelector(%q).innerText", link))
		if slices.Contains(long, key) {
			if message := w.kvctlMessageWith(t, key); !strings.Contains(message, " "+listed+":") {
				t.Errorf("the list shortens a key to %s, and kvctl says: %s", listed, message)
			}
		} else if listed != printed[i] {
			t.Errorf("the list has %s, and kvctl prints %s", listed, printed[i])
		}
		click(t, w.page, link)
		sees(t, w.page, "#found", fmt.Sprintf("value %d.", i))
		sees(t, w.page, "#key-name", printed[i])
	}

	// A name from the page opens its key. Blanks get quotes, as in the table of kvctl busy.
	w.run(t, database, "SET", "\xff ", "typed")
	finds(t, w.page, "key", `"\xff "`)
	sees(t, w.page, "#found", "typed")
	finds(t, w.page, "key", "blank ")
	sees(t, w.page, "#key-name", `"blank "`)
}

// kvctlMessageWith returns a message in which kvctl quotes a text: it refuses to import that as a type.
func (w consoleWorld) kvctlMessageWith(t *testing.T, text string) string {
	t.Helper()
	row, err := json.Marshal(map[string]string{"key": "k", "value": "v", "type": text})
	must(t, "encode", err)
	file := filepath.Join(t.TempDir(), "row.jsonl")
	must(t, "write", os.WriteFile(file, row, 0o600))
	cmd := exec.CommandContext(w.ctx, kvctl, "import", file, "--type-column", "type", "--endpoints", w.cluster.Nodes()[0].HTTPAddr)
	cmd.Env = []string{harness.PromptExit}
	message, _ := cmd.CombinedOutput() // the import fails
	return string(message)
}

// quoteAsOnATerminal is [strconv.Quote], and also escapes the invisible characters that Go counts as
// printable. kvctl writes names so on a terminal.
func quoteAsOnATerminal(name string) string {
	var shown strings.Builder
	for _, r := range strconv.Quote(name) {
		if r == '\u2800' || unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector) {
			shown.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			shown.WriteRune(r)
		}
	}
	return shown.String()
}

// checkCharacters compares quote with [quoteAsOnATerminal]. It leaves out the characters that Go does
// not know, because the browser may have a later version of Unicode.
func (w consoleWorld) checkCharacters(t *testing.T) {
	var all strings.Builder
	for r := range rune(unicode.MaxRune) {
		if unicode.In(r, unicode.L, unicode.M, unicode.N, unicode.P, unicode.S, unicode.Z, unicode.Cc, unicode.Cf) {
			all.WriteRune(r)
		}
	}
	all.WriteString("\ue000\U0010ffff\x80\xe0\x80\x80\xf4\x90\x80\x80\xe2\x82")
	encoded, err := json.Marshal([]byte(all.String()))
	must(t, "encode", err)

	w.open(t, "")
	modules(t, w.page, "escape")
	got := evaluate[string](t, w.page, fmt.Sprintf("globalThis.all = atob(%s); modules.escape.quote(all)", encoded))
	if want := quoteAsOnATerminal(all.String()); got != want {
		same := 0
		for same < min(len(got), len(want)) && got[same] == want[same] {
			same++
		}
		t.Errorf("the page has %.20s where Go has %.20s", got[same:], want[same:])
	}
	if !evaluate[bool](t, w.page, "modules.escape.unquote(modules.escape.quote(all)) === all") {
		t.Error("unquote does not reverse quote")
	}
}
