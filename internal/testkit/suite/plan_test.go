package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	repository = "../../.."
	header     = `package p; import ("testing"; "pgregory.net/rapid"; "` + shortPackage + `");`
)

// packageWith returns a directory with one file.
func packageWith(t *testing.T, name, text string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestTheSourceOfATestChoosesItsSuites(t *testing.T) {
	for text, want := range map[string]string{
		header + `func TestA() {}`:                                                     "[short]",
		header + `func TestA() { short.Skip(t) }`:                                      "[short long]",
		header + `func FuzzA() { short.Skip(f) }`:                                      "[short long]",
		header + `func TestA() { short.Heavy(t); rapid.Check(t, f) }`:                  "[short heavy]",
		header + `func TestA() { rapid.Check(t, f) }`:                                  "[short repeats]",
		header + `func TestA() { n = size() }; func size() { testing.Short() }`:        "[short repeats]",
		header + `func TestA() { w.start() }; func (world) start() { short.Skip(t) }`:  "[short long]",
		header + `func TestA() { rows[0](t) }; var rows = []func(){short.Heavy}`:       "[short heavy]",
		header + `func TestA() {}; func TestMain() { testing.Short() }`:                "[short repeats]",
		header + `func TestA() {}; func unused() { short.Skip(t) }`:                    "[short]",
		header + "\n// TestA measures.\n//\n//suite:soak\nfunc TestA() {}":             "[short soak]",
		`package p; import slow "` + shortPackage + `"; func TestA() { slow.Skip(t) }`: "[short long]",
		"//go:build compat\n\n" + header + `func TestA() { short.Skip(t) }`:            "[compat]",
		"//go:build !race\n\n" + header + `func TestA() {}`:                            "[heavy]",
		"//go:build race\n\n" + header + `func TestA() { short.Heavy(t) }`:             "[short long]",
		"//go:build windows\n\n" + header + `func TestA() {}`:                          "[]",
	} {
		tests, err := readPackage(packageWith(t, "a_test.go", text))
		if err != nil || len(tests) != 1 || fmt.Sprint(tests[0].suites) != want {
			t.Errorf("%s\nis read as %v, %v, want %s", text, tests, err, want)
		}
	}
}

func TestATestThatNoSuiteWouldRunIsAnError(t *testing.T) {
	for _, tc := range []struct{ file, text, want string }{
		{"a_test.go", "//go:build nightly\n\n" + header + `func TestA() {}`, "no suite compiles this file"},
		{"helper.go", header + `func Start() { short.Skip(t) }`, "depends on -short"},
	} {
		_, err := packagesOf(shortSuite, []string{packageWith(t, tc.file, tc.text)})
		if err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v, want %q", tc.text, err, tc.want)
		}
	}
}

func TestAnEmptySuiteIsAnError(t *testing.T) {
	if dirs, err := packagesOf("soak", []string{packageWith(t, "a_test.go", header+`func TestA() {}`)}); err == nil {
		t.Errorf("the suite has the packages %v", dirs)
	}
}


func TestTheMakefileRunsEverySuite(t *testing.T) {
	dirs, err := directoriesOfWorkspace(repository)
	if err != nil {
		t.Fatal(err)
	}
	inSource := map[string]string{} // a test of each suite
	for _, dir := range dirs {
		tests, err := readPackage(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, test := range tests {
			for _, suite := range test.suites {
				inSource[suite] = test.name
			}
		}
	}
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
		".ci/run":  "stage go " + arguments + " &\n",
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
	for _, found := range regexp.MustCompile(`(?m)^[^#\n]*\bstage make ([a-z-]+)`).FindAllStringSubmatch(read(t, ".ci/run"), -1) {
		stages = append(stages, found[1])
	}
	return stages
}

// targetsBySuite returns the targets of the Makefile that run each suite.
func targetsBySuite(t *testing.T) map[string][]string {
	t.Helper()
	rule := regexp.MustCompile(`^([a-z-]+):`)
	call := regexp.MustCompile(`\$\(SUITE\) ([a-z-]+)`)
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

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
