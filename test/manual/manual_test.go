package manual

import (
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

// pagePath matches the path of a page of the manual, as messages and comments name it.
var pagePath = regexp.MustCompile(`docs/[a-z/-]+\.md(#[a-z0-9_-]+)?`)

func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	text := prose(t, repository, index)
	for _, page := range pagesBelow(t, repository, "docs") {
		if page != index && !strings.Contains(text, "]("+strings.TrimPrefix(page, "docs/")+")") {
			t.Errorf("%s lacks a line for %s", index, page)
		}
	}
}

// A published result must keep a command that reproduces it.
func TestMakeCommandsOfTheDocumentationExist(t *testing.T) {
	makefile := read(t, repository, "Makefile")
	benchmarks := read(t, repository, "test/bench/run")
	command := regexp.MustCompile("(?m)(?:^|`)make ([a-z-]+)(?: (NAME|SUITE)=([a-z-]+))?")
	for _, page := range pagesBelow(t, repository, ".") {
		if page == "CHANGELOG.md" {
			continue
		}
		for _, found := range command.FindAllStringSubmatch(read(t, repository, page), -1) {
			target, variable, value := found[1], found[2], found[3]
			exists := strings.Contains(makefile, "\n"+target+":")
			switch variable {
			case "NAME":
				exists = exists && strings.Contains(benchmarks, "\trow "+value+" ")
			case "SUITE":
				exists = exists && strings.Contains(makefile, target+"."+value)
			}
			if !exists {
				t.Errorf("%s: %s does not exist", page, found[0])
			}
		}
	}
}

func TestPagesThatTheCodeNamesExist(t *testing.T) {
	for _, file := range filesBelow(t, repository, ".") {
		switch path.Ext(file) {
		case ".go", ".yaml", ".json", ".js", ".html", ".sh":
			for _, page := range pagePath.FindAllString(read(t, repository, file), -1) {
				if !resolves(t, repository, "README.md", page) {
					t.Errorf("%s: %s does not exist", file, page)
				}
			}
		}
	}
}

// manual returns the pages that describe today's product to its users.
func manual(t *testing.T) []string {
	t.Helper()
	besideTheCode := []string{"README.md", "CONTRIBUTING.md", "loadtest/README.md", "test/README.md", glossary}
	return append(pagesBelow(t, repository, "docs"), besideTheCode...)
}

// pagesBelow returns the Markdown files in a directory and its subdirectories.
func pagesBelow(t *testing.T, files fs.FS, dir string) (pages []string) {
	t.Helper()
	for _, file := range filesBelow(t, files, dir) {
		if path.Ext(file) == ".md" {
			pages = append(pages, file)
		}
	}
	return pages
}

// filesBelow returns the files in a directory and its subdirectories, except those of git.
func filesBelow(t *testing.T, files fs.FS, dir string) (found []string) {
	t.Helper()
	err := fs.WalkDir(files, dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && entry.Name() == ".git" {
			return fs.SkipDir
		}
		if entry.Type().IsRegular() {
			found = append(found, file)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("%s has no files: %v", dir, err)
	}
	return found
}

func read(t *testing.T, files fs.FS, file string) string {
	t.Helper()
	text, err := fs.ReadFile(files, file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
