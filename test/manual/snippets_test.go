package manual

import (
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	goBlock  = regexp.MustCompile("(?s)```go\n(.*?)```")
	testLink = regexp.MustCompile(`\]\(([^)]+_test\.go)\)`)
)

func TestThePagesOnTestingShowOnlyCodeOfTheirTests(t *testing.T) {
	checkSnippets(t, "docs/library/testing.md")
	checkSnippets(t, "docs/store/testing.md")
}

func TestTheBackupRecipeIsTested(t *testing.T) { checkSnippets(t, "docs/library/backup.md") }

func TestTheRecipeForReplicatedDataIsTested(t *testing.T) {
	checkSnippets(t, "docs/library/replicated.md")
}

// checkSnippets checks that each block of Go on a page is part of a test that the page links to.
func checkSnippets(t *testing.T, page string) {
	t.Helper()
	text := read(t, repository, page)
	var tests strings.Builder
	for _, link := range testLink.FindAllStringSubmatch(text, -1) {
		tests.WriteString(read(t, repository, path.Join(path.Dir(page), link[1])))
	}
	unindent := strings.NewReplacer("\t", "").Replace
	blocks := goBlock.FindAllStringSubmatch(text, -1)
	if len(blocks) == 0 {
		t.Fatalf("%s has no code", page)
	}
	for _, block := range blocks {
		if !strings.Contains(unindent(tests.String()), unindent(block[1])) {
			t.Errorf("%s: no test that it links has this code:\n%s", page, block[1])
		}
	}
}
