package main

import (
	"fmt"
	"os"
	"path/filepath"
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

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDirectoriesMayStandAmongTheFlags(t *testing.T) {
	dirs, flags := splitDirectories(strings.Fields("./a -v ./b -run ./sub . -count 2"))
	if got := fmt.Sprint(dirs, flags); got != "[./a ./b .] [-v -run ./sub -count 2]" {
		t.Errorf("got %s", got)
	}
}
