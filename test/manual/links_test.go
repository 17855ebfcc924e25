package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	repository = os.DirFS("../..")

	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan    = regexp.MustCompile("`[^`\n]*`")
	link        = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.+)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

func TestLinksLeadToFilesAndHeadings(t *testing.T) {
	for _, broken := range brokenLinks(t, repository) {
		t.Error(broken)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	got := brokenLinks(t, fstest.MapFS{
		"a.md":   {Data: []byte("# Top\n[x](#top) [x](d/b.md#set-a_b-twice) [x](d) [x](https://example.com) `f[T](x)` [`x`](c.md) [x](d/b.md#comment)")},
		"d/b.md": {Data: []byte("## Set `A_B`, twice\n```\n# comment\n```\n[x](../a.md#top) [x](#top)")},
	})
	want := []string{"a.md: c.md does not exist", "a.md: d/b.md#comment does not exist", "d/b.md: #top does not exist"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// brokenLinks describes the relative links and images of all Markdown files that lead nowhere.
func brokenLinks(t *testing.T, files fs.FS) (broken []string) {
	t.Helper()
	err := fs.WalkDir(files, ".", func(page string, _ fs.DirEntry, _ error) error {
		if path.Ext(page) != ".md" {
			return nil
		}
		for _, found := range link.FindAllStringSubmatch(codeSpan.ReplaceAllString(prose(t, files, page), ""), -1) {
			if target := found[1]; !strings.Contains(target, "://") && !resolves(t, files, page, target) {
				broken = append(broken, fmt.Sprintf("%s: %s does not exist", page, target))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return broken
}

// resolves reports whether the target of a link on page exists. It derives anchors
// from headings as GitHub does.
func resolves(t *testing.T, files fs.FS, page, target string) bool {
	t.Helper()
	file, anchor, _ := strings.Cut(target, "#")
	if file != "" {
		page = path.Join(path.Dir(page), file)
	}
	if _, err := fs.Stat(files, page); err != nil {
		return false
	}
	return anchor == "" || slices.Contains(anchorsOf(t, files, page), anchor)
}

// anchorsByText has the results of anchorsOf by the text of a page, because many links lead to the same pages.
var anchorsByText = map[string][]string{}

func anchorsOf(t *testing.T, files fs.FS, page string) []string {
	t.Helper()
	text := read(t, files, page)
	anchors, known := anchorsByText[text]
	if known {
		return anchors
	}
	for _, found := range heading.FindAllStringSubmatch(prose(t, files, page), -1) {
		anchors = append(anchors, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
	}
	anchorsByText[text] = anchors
	return anchors
}

// prose returns a page without its code blocks.
func prose(t *testing.T, files fs.FS, page string) string {
	t.Helper()
	text, err := fs.ReadFile(files, page)
	if err != nil {
		t.Fatal(err)
	}
	return codeBlock.ReplaceAllString(string(text), "")
}
