package repository_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// These tests check that the README, the Makefile, .ci/run and the table of benchmarks agree with
// each other and with the source.

func TestCIAndTheMakefileRunTheCommandOfTheREADME(t *testing.T) {
	found := regexp.MustCompile(`(?m)^go test -short -vet=off (.*)$`).FindStringSubmatch(read(t, "README.md"))
	if found == nil {
		t.Fatal("the README has no line that begins with go test -short -vet=off")
	}
	for file, line := range map[string]string{
		".ci/run":  "readme) " + found[0] + " ;;\n",
		"Makefile": "LAYERS = " + found[1] + "\n",
	} {
		if !strings.Contains(read(t, file), line) {
			t.Errorf("%s lacks the line %q", file, line)
		}
	}
}

func TestEveryStageOfCIRunsOnce(t *testing.T) {
	withoutInstall := func(stages []string) []string {
		return slices.DeleteFunc(stages, func(stage string) bool { return stage == "install" })
	}
	stages := wordsIn(t, ".ci/run", `(?m)^\w+_stages=\((.*)\)$`)
	defined := withoutInstall(wordsIn(t, ".ci/run", `(?m)^\t([a-z0-9-]+)\)`))
	if !slices.Equal(defined, stages) {
		t.Errorf(".ci/run has commands for %v, want %v", defined, stages)
	}
	run := withoutInstall(wordsIn(t, ".ci/run", `(?m)^\t(?:in_idle_time )?(?:in_turn|stage) ([a-z][a-z0-9 -]*)`))
	if !slices.Equal(run, stages) {
		t.Errorf(".ci/run and .ci/run full together run %v, want %v", run, stages)
	}
}

// go test succeeds if -run matches no test, so a renamed test would silently leave its suite.
func TestEveryTestThatACommandNamesExists(t *testing.T) {
	tests := testsInFiles(t, func(string) bool { return true })
	for _, file := range []string{"Makefile", ".ci/run", "test/bench/run"} {
		for _, prefix := range wordsIn(t, file, testName) {
			if !slices.ContainsFunc(tests, func(test string) bool { return strings.HasPrefix(test, prefix) }) {
				t.Errorf("%s names %s, but no test begins so", file, prefix)
			}
		}
	}
}

func TestACommandRunsEveryTestWithABuildTag(t *testing.T) {
	// These are the main functions of processes that benchmarks start.
	helpers := []string{"TestMain", "TestNode", "TestWriteNode"}
	for tag, file := range map[string]string{
		"compat":  "Makefile",
		"planted": "Makefile",
		"convict": "Makefile",
		"bench":   "test/bench/run",
	} {
		prefixes := wordsIn(t, file, testName)
		constraint := regexp.MustCompile(`(?m)^//go:build .*\b` + tag + `\b`)
		for _, test := range testsInFiles(t, constraint.MatchString) {
			named := slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(test, prefix) })
			if !named && !slices.Contains(helpers, test) {
				t.Errorf("%s has the build tag %s, but %s does not run it", test, tag, file)
			}
		}
	}
}

func TestTheHelpFitsOnAScreen(t *testing.T) {
	const lines = 24
	const textColumns = 80 - len("make test-portable   ")
	texts := regexp.MustCompile(`(?m)^[a-z-]+:.*## (.*)$`).FindAllStringSubmatch(read(t, "Makefile"), -1)
	if len(texts) >= lines {
		t.Errorf("make help has %d lines", len(texts))
	}
	for _, text := range texts {
		if len(text[1]) > textColumns {
			t.Errorf("make help has a line that is too long: %s", text[1])
		}
	}
}

const testName = `\b(Test[A-Z]\w+)`

// testsInFiles returns the names of the tests in all files whose text is wanted.
func testsInFiles(t *testing.T, wanted func(text string) bool) (tests []string) {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func ` + testName)
	for _, file := range filesNamed(t, "*_test.go") {
		text := read(t, file)
		if !wanted(text) {
			continue
		}
		for _, found := range declaration.FindAllStringSubmatch(text, -1) {
			tests = append(tests, found[1])
		}
	}
	return tests
}

// filesNamed returns the files of the repository whose names match a pattern of [path.Match].
func filesNamed(t *testing.T, pattern string) (files []string) {
	t.Helper()
	must(t, fs.WalkDir(os.DirFS("."), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (file == ".git" || file == "bin") {
			return fs.SkipDir
		}
		matches, err := path.Match(pattern, entry.Name())
		if matches {
			files = append(files, file)
		}
		return err
	}))
	return files
}

// wordsIn returns the words that the parentheses of a pattern match in a file, sorted.
func wordsIn(t *testing.T, file, pattern string) (words []string) {
	t.Helper()
	for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(read(t, file), -1) {
		words = append(words, strings.Fields(found[1])...)
	}
	if len(words) == 0 {
		t.Fatalf("nothing in %s matches %s", file, pattern)
	}
	slices.Sort(words)
	return words
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}
