package manual

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// ellipsis is the line of a quotation that stands for any number of omitted lines.
const ellipsis = "..."

// quotation is a code block of the language "transcript".
type quotation struct {
	// line is where the block begins on its page.
	line int
	// script is the last golden file that the page links before the block, or "".
	script string
	lines  []string
}

func TestQuotationsMatchTheirTranscripts(t *testing.T) {
	for _, outdated := range outdatedQuotations(t, repository) {
		t.Error(outdated)
	}
}

func TestGuideQuotesTheTranscripts(t *testing.T) {
	quotations := quotationsIn(t, repository, guide)
	for _, name := range []string{"write", "follower_read", "failover", "deposed_primary", "migration"} {
		script := "kvstore/internal/test/transcripts/testdata/" + name + ".txt"
		if !slices.ContainsFunc(quotations, func(q quotation) bool { return q.script == script }) {
			t.Errorf("%s does not quote %s", guide, script)
		}
	}
}

func TestOutdatedQuotationsAreFound(t *testing.T) {
	const linked = "[s](../testdata/s.txt)\n"
	quote := func(lines ...string) string { return "```transcript\n" + strings.Join(lines, "\n") + "\n```\n" }
	for _, tc := range []struct{ name, page, want string }{
		{"consecutive lines", linked + quote("one", "two"), ""},
		{"a later occurrence", linked + quote("one", "four"), ""},
		{"omissions", linked + quote("...", "two", "...", "four", "..."), ""},
		{"other links between", linked + "[c](c.go) [n](names.txt)\n" + quote("two"), ""},
		{"a link with an anchor", "[s](../testdata/s.txt#L2)\n" + quote("two"), ""},
		{"another language", linked + "```go\n[o](../testdata/other.txt)\n```\n" + quote("two"), ""},
		{"in a list", linked + "  ```transcript\n  one\n  five\n  ```\n", `"five"`},
		{"a changed line", linked + quote("one", "2"), `d/page.md:2: testdata/s.txt does not have "2" at this point`},
		{"part of a line", linked + quote("thr"), `"thr"`},
		{"an unmarked omission", linked + quote("one", "three"), `"three"`},
		{"the wrong order", linked + quote("three", "...", "two"), `"two"`},
		{"a line used twice", linked + quote("two", "...", "two"), `"two"`},
		{"the last link counts", linked + "[o](../testdata/other.txt)\n" + quote("one"), "other.txt does not have"},
		{"an unclosed block", linked + "```transcript\nfive", `"five"`},
		{"no link", quote("one") + linked, "no link"},
		{"no file", "[g](../testdata/gone.txt)\n" + quote("one"), "does not exist"},
		{"no content", linked + quote("...", ""), "is empty"},
	} {
		got := strings.Join(outdatedQuotations(t, fstest.MapFS{
			"d/page.md":          {Data: []byte(tc.page)},
			"testdata/s.txt":     {Data: []byte("one\ntwo\nthree\none\nfour\n")},
			"testdata/other.txt": {Data: []byte("other\n")},
		}), "\n")
		if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

// outdatedQuotations describes the quotations in all Markdown files that differ from their scripts.
func outdatedQuotations(t *testing.T, files fs.FS) (outdated []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(page string, _ fs.DirEntry, _ error) error {
		if path.Ext(page) != ".md" {
			return nil
		}
		for _, q := range quotationsIn(t, files, page) {
			if err := q.check(files); err != nil {
				outdated = append(outdated, fmt.Sprintf("%s:%d: %v", page, q.line, err))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return outdated
}

func quotationsIn(t *testing.T, files fs.FS, page string) (quotations []quotation) {
	t.Helper()
	text, err := fs.ReadFile(files, page)
	if err != nil {
		t.Fatal(err)
	}
	var script string
	var inBlock, inQuotation bool
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line) // a block in a list is indented
		language, isFence := strings.CutPrefix(line, "```")
		switch {
		case isFence:
			inBlock = !inBlock
			inQuotation = strings.TrimSpace(language) == "transcript"
			if inQuotation {
				quotations = append(quotations, quotation{line: i + 1, script: script})
			}
		case inQuotation:
			q := &quotations[len(quotations)-1]
			q.lines = append(q.lines, line)
		case !inBlock:
			if linked := lastLinkedScript(page, line); linked != "" {
				script = linked
			}
		}
	}
	return quotations
}

// lastLinkedScript returns the last file testdata/*.txt that a line of a page links, or "".
func lastLinkedScript(page, line string) (script string) {
	for _, found := range link.FindAllStringSubmatch(line, -1) {
		target, _, _ := strings.Cut(found[1], "#")
		file := path.Join(path.Dir(page), target)
		if path.Ext(file) == ".txt" && path.Base(path.Dir(file)) == "testdata" {
			script = file
		}
	}
	return script
}

// check returns an error unless the script has the passages between the ellipses, in their order.
func (q quotation) check(files fs.FS) error {
	if q.script == "" {
		return errors.New("no link to a file testdata/*.txt comes before this transcript")
	}
	if !slices.ContainsFunc(q.lines, func(line string) bool { return line != "" && line != ellipsis }) {
		return errors.New("the transcript is empty")
	}
	text, err := fs.ReadFile(files, q.script)
	if err != nil {
		return err
	}
	// Both rest and passage begin and end with a newline, so that only whole lines match.
	rest := "\n" + string(text)
	passage := "\n"
	for _, line := range q.lines {
		if line == ellipsis {
			_, after, _ := strings.Cut(rest, passage)
			rest = "\n" + after
			passage = "\n"
			continue
		}
		passage += line + "\n"
		if !strings.Contains(rest, passage) {
			return fmt.Errorf("%s does not have %q at this point", q.script, line)
		}
	}
	return nil
}
