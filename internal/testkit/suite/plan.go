package main

import (
	"fmt"
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The suites that marks choose.
const (
	shortSuite   = "short"
	longSuite    = "long"
	heavySuite   = "heavy"
	repeatsSuite = "repeats"
)

// buildTags are the suites whose files need the build tag of the same name.
var buildTags = []string{"compat", "planted", "convict", "bench"}

// test is a test or a fuzz test.
type test struct {
	name   string
	suites []string
}

// packagesOf returns the directories with tests of the suite. It reads the given directories, or
// else the whole workspace. Packages with many tests come first, so that they do not run alone at the end.
func packagesOf(suite string, dirs []string) ([]string, error) {
	if len(dirs) == 0 {
		var err error
		if dirs, err = directoriesOfWorkspace("."); err != nil {
			return nil, err
		}
	}
	dirs = slices.Compact(slices.Sorted(slices.Values(dirs))) // a caller may name one twice
	var found []string
	count := map[string]int{}
	for _, dir := range dirs {
		if _, err := os.Stat(dir); err != nil {
			return nil, fmt.Errorf("name the directory of each package, without \"...\": %w", err)
		}
		tests, err := readPackage(dir)
		if err != nil {
			return nil, err
		}
		count[dir] = len(namesIn(suite, tests))
		if count[dir] > 0 || suite == shortSuite && hasTestFiles(dir) { // it may have only examples
			found = append(found, dir)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("the suite %s has no tests there: test/README.md says which suite has which test", suite)
	}
	slices.SortStableFunc(found, func(a, b string) int { return count[b] - count[a] })
	return found, nil
}

// hasTestFiles reports whether `go test` without build tags finds a test file in the directory.
func hasTestFiles(dir string) bool {
	p, err := build.ImportDir(dir, 0)
	return err == nil && len(p.TestGoFiles)+len(p.XTestGoFiles) > 0
}

func namesIn(suite string, tests []test) []string {
	var names []string
	for _, t := range tests {
		if slices.Contains(t.suites, suite) {
			names = append(names, t.name)
		}
	}
	return names
}

// directoriesOfModule returns the directories that the pattern ./... searches in root.
func directoriesOfModule(root string) ([]string, error) {
	dirs := []string{root}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || path == "." {
			return err
		}
		name := entry.Name()
		if name == "testdata" || strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") {
			return fs.SkipDir
		}
		if _, err := os.Stat(filepath.Join(root, path, "go.mod")); err == nil {
			return fs.SkipDir
		}
		dirs = append(dirs, root+"/"+path)
		return nil
	})
	return dirs, err
}

// suitesOf returns the suites that run a test with the given marks in the given file. It
// returns none if the file is for another platform.
//
// Invariant: a test that the short suite skips, shortens or does not compile is in exactly one other suite.
func suitesOf(file builds, m marks) []string {
	switch {
	case file.tag != "":
		return []string{file.tag}
	case !file.race && !file.plain:
		return nil
	case !file.race:
		return []string{heavySuite}
	case m == 0:
		return []string{shortSuite}
	case !file.plain:
		return []string{shortSuite, longSuite}
	case m&heavy != 0:
		return []string{shortSuite, heavySuite}
	case m&long != 0:
		return []string{shortSuite, longSuite}
	default:
		return []string{shortSuite, repeatsSuite}
	}
}

// builds says which builds on this platform compile a file.
type builds struct {
	race  bool   // the build with the race detector
	plain bool   // the build without it
	tag   string // if neither does, the build tag that the file needs
}

// otherPlatforms are the platforms for which a test may exist although this one does not run it.
var otherPlatforms = []string{"linux/amd64", "linux/arm64", "darwin/arm64", "windows/amd64"}

// buildsOf reads the build constraints of a file. It fails if no suite on any platform compiles it.
func buildsOf(path string) (builds, error) {
	here := build.Default.GOOS + "/" + build.Default.GOARCH
	b := builds{race: compiles(path, here, "race", "cgo"), plain: compiles(path, here)}
	if b.race || b.plain {
		return b, nil
	}
	for _, tag := range buildTags {
		if compiles(path, here, tag) {
			return builds{tag: tag}, nil
		}
	}
	for _, platform := range otherPlatforms {
		if compiles(path, platform, buildTags...) {
			return builds{}, nil
		}
	}
	return builds{}, fmt.Errorf("%s: no suite compiles this file: use one of the build tags %v", path, buildTags)
}

func compiles(path, platform string, tags ...string) bool {
	c := build.Default
	c.GOOS, c.GOARCH, _ = strings.Cut(platform, "/")
	c.CgoEnabled = false
	c.BuildTags = tags
	match, err := c.MatchFile(filepath.Split(path))
	return match && err == nil
}
