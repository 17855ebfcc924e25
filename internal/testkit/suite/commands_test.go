package main

import (
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// These tests check that the Makefile, .ci/run, the GitHub workflow and the table of benchmarks agree
// with each other and with the source.

func TestTheMakefileRunsEverySuite(t *testing.T) {
	inSource := map[string]string{} // a test of each suite
	for _, test := range allTests(t) {
		for _, suite := range test.suites {
			inSource[suite] = test.name
		}
	}
	delete(inSource, "bench") // see TestEveryBenchmarkHasAName
	targets := targetsBySuite(t)
	for suite, test := range inSource {
		if len(targets[suite]) == 0 {
			t.Errorf("%s is in the suite %s, which the Makefile does not run", test, suite)
		}
	}
	for suite, names := range targets {
		if inSource[suite] == "" {
			t.Errorf("make %s runs the suite %s, which has no tests", names[0], suite)
		}
	}
}

func TestCIRunsTheSuitesThatMarksChoose(t *testing.T) {
	stages := targetsOfCI(t)
	targets := targetsBySuite(t)
	for _, suite := range []string{shortSuite, longSuite, heavySuite, repeatsSuite, "compat"} {
		if len(targets[suite]) == 0 {
			t.Errorf("the Makefile has no target for the suite %s", suite)
		}
		for _, target := range targets[suite] {
			target, _, _ = strings.Cut(target, ".") // campaigns.cluster is a part of make campaigns
			if !slices.Contains(stages, target) {
				t.Errorf(".ci/run has no stage for the suite %s (make %s)", suite, target)
			}
		}
	}
}

func TestCIAndTheMakefileRunTheCommandOfTheREADME(t *testing.T) {
	found := regexp.MustCompile(`(?m)^go (test .*)$`).FindStringSubmatch(read(t, "README.md"))
	if found == nil {
		t.Fatal("the README has no line that begins with go test")
	}
	arguments := found[1]
	for file, line := range map[string]string{
		".ci/run":  "readme) go " + arguments + " ;;\n",
		"Makefile": "$(GO) " + arguments + " -count=1\n",
	} {
		if !strings.Contains(read(t, file), line) {
			t.Errorf("%s lacks the line %q", file, line)
		}
	}
}

func TestTheMakefileNamesNoTest(t *testing.T) {
	if name := regexp.MustCompile(`\b(Test|Benchmark|Fuzz)[A-Z]\w+`).FindString(read(t, "Makefile")); name != "" {
		t.Errorf("the Makefile names %s: mark it in its source", name)
	}
}

// targetsOfCI returns the targets of the Makefile that .ci/run has as stages.
func targetsOfCI(t *testing.T) []string {
	t.Helper()
	var stages []string
	for _, found := range regexp.MustCompile(`(?m)^\t[a-z-]+\) make ([a-z-]+)`).FindAllStringSubmatch(read(t, ".ci/run"), -1) {
		stages = append(stages, found[1])
	}
	return stages
}

// targetsBySuite returns the targets of the Makefile that run each suite.
func targetsBySuite(t *testing.T) map[string][]string {
	t.Helper()
	rule := regexp.MustCompile(`^(?:define )?([a-z.-]+)(?::| =|\n)`)
	call := regexp.MustCompile(`\$\(RUN\) ([a-z-]+)`)
	targets := map[string][]string{}
	var target string
	for line := range strings.Lines(read(t, "Makefile")) {
		if found := rule.FindStringSubmatch(line); found != nil {
			target = found[1]
		}
		if found := call.FindStringSubmatch(line); found != nil {
			targets[found[1]] = append(targets[found[1]], target)
		}
	}
	return targets
}

// allTests returns the tests of the workspace, and those of more directories.
func allTests(t *testing.T, more ...string) (all []test) {
	t.Helper()
	dirs, err := directoriesOfWorkspace(repository)
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range append(dirs, more...) {
		tests, err := readPackage(dir)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, tests...)
	}
	return all
}

// submatches returns the words that the parentheses of a pattern match in a file, sorted.
func submatches(t *testing.T, file, pattern string) (words []string) {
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

func TestEveryStageRunsOnceLocallyAndOnceOnGitHub(t *testing.T) {
	stages := submatches(t, ".ci/run", `(?m)^stages=\((.*)\)$`)
	withInstall := slices.Sorted(slices.Values(append(slices.Clone(stages), "install")))
	if got := submatches(t, ".ci/run", `(?m)^\t([a-z0-9-]+)\)`); !slices.Equal(got, withInstall) {
		t.Errorf(".ci/run has commands for %v, want %v", got, withInstall)
	}
	if got := submatches(t, ".ci/run", `(?m)^\t(?:in_turn|(?:in_idle_time )?stage) ([a-z][a-z0-9 -]*)`); !slices.Equal(slices.DeleteFunc(got, isInstall), stages) {
		t.Errorf(".ci/run and .ci/run full together run %v, want %v", got, stages)
	}
	if got := submatches(t, ".github/workflows/ci.yml", `\{stages: ([a-z0-9 -]+),`); !slices.Equal(got, stages) {
		t.Errorf("the workflow runs %v, want %v", got, stages)
	}
}

func isInstall(stage string) bool { return stage == "install" }

func TestEveryBenchmarkHasAName(t *testing.T) {
	// These are the main functions of processes that benchmarks start.
	helpers := []string{"TestNode", "TestWriteNode"}
	prefixes := submatches(t, "test/bench/run", `[ '|](Test[A-Z]\w+)`)
	used := map[string]bool{}
	for _, test := range allTests(t, filepath.Join(repository, "internal/testkit/libraries")) {
		if !slices.Contains(test.suites, "bench") || slices.Contains(helpers, test.name) {
			continue
		}
		i := slices.IndexFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(test.name, prefix) })
		if i < 0 {
			t.Errorf("no row of test/bench/run runs %s", test.name)
			continue
		}
		used[prefixes[i]] = true
	}
	for _, prefix := range prefixes {
		if !used[prefix] && runtime.GOOS == "linux" {
			t.Errorf("test/bench/run names %s, but no benchmark begins so", prefix)
		}
	}
}

func TestTheHelpFitsOnAScreen(t *testing.T) {
	const lines, textColumns = 24, 80 - len("make test-newest-go  ")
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
