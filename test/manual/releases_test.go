package manual

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

const (
	// releasesPage has the table of the releases, and the upgrade steps for the recent ones.
	releasesPage = "docs/operate/upgrade.md"
	// oldReleasesPage has the upgrade steps for all others.
	oldReleasesPage = "docs/reference/old-releases.md"
)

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

var (
	// oldVersion matches the words for earlier versions, other than the number of a release.
	oldVersion    = regexp.MustCompile(`(?i)protocol"?:? (version )?\d|\bolder nodes?\b|\b(old|older|earlier) releases?\b`)
	dottedNumber  = regexp.MustCompile(`\d+(\.\d+)+`)
	linkToUpgrade = regexp.MustCompile(`\[[^]]*\]\([^)]*(upgrade|old-releases)\.md[^)]*\)`)
)

func TestOnlyTheUpgradePagesHaveNotesOnOldReleases(t *testing.T) {
	for _, page := range manual(t) {
		if page == releasesPage || page == oldReleasesPage {
			continue
		}
		for i, line := range strings.Split(read(t, repository, page), "\n") {
			if note := noteOnOldRelease(line); note != "" {
				t.Errorf("%s:%d: move the note on %q to %s", page, i+1, note, releasesPage)
			}
		}
	}
}

func TestNotesOnOldReleasesAreFound(t *testing.T) {
	for line, want := range map[string]string{
		"a node runs release 0.1.0.":                     "0.1.0",
		"until the cluster uses protocol 2":              "protocol 2",
		"Older nodes refuse it":                          "Older nodes",
		"listen on 127.0.0.1 or 10.0.0.1":                "",
		"see [backups of 0.1.0](../upgrade.md#releases)": "",
		"see [backups of 0.1.0](old-releases.md)":        "",
		"see [backups of 0.1.0](backups.md)":             "0.1.0",
	} {
		if got := noteOnOldRelease(line); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// noteOnOldRelease returns the words of a line that name an old release, or "". A link
// to an upgrade page may name one.
func noteOnOldRelease(line string) string {
	line = linkToUpgrade.ReplaceAllString(line, "")
	for _, number := range dottedNumber.FindAllString(line, -1) {
		for _, r := range release.All {
			if number == r.Number {
				return number
			}
		}
	}
	return oldVersion.FindString(line)
}
