package docs

import (
	"fmt"
	"io/fs"
	"path"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// releasesPage has the table of the releases.
const releasesPage = "docs/operate/upgrade.md"

// rowOf returns the beginning of a release's row in that table.
func rowOf(r release.Release) string { return fmt.Sprintf("| %s | %s |", r.Number, r.Commit) }

func TestTableListsEveryRelease(t *testing.T) {
	page := prose(t, repository, releasesPage)
	for _, r := range release.All {
		if n := strings.Count(page, "\n"+rowOf(r)); n != 1 {
			t.Errorf("%s has the row %q %d times, want once", releasesPage, rowOf(r), n)
		}
	}
}

func TestOnlyTheTableNamesTheCommitOfARelease(t *testing.T) {
	err := fs.WalkDir(repository, ".", func(page string, _ fs.DirEntry, _ error) error {
		if path.Ext(page) != ".md" && path.Base(page) != "openapi.json" {
			return nil
		}
		text, err := fs.ReadFile(repository, page)
		if err != nil {
			return err
		}
		for i, line := range strings.Split(string(text), "\n") {
			for _, r := range release.All {
				inTable := page == releasesPage && strings.HasPrefix(line, rowOf(r))
				if !inTable && strings.Contains(line, r.Commit) {
					t.Errorf("%s:%d: write %s in place of %s", page, i+1, r.Number, r.Commit)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
