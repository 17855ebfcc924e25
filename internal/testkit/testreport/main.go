// Command testreport summarizes the output of `go test -json`. It prints the
// result of each package when the package ends. At the end it prints a summary,
// or the output of all failed tests. It exits with 0 only if all packages
// passed.
//
// A test adds a line to the summary with t.Attr("shown", "...").
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

// event is one line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output, ImportPath, Key, Value string
}

func main() {
	passed, err := report(os.Stdin, os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "testreport:", err)
	}
	if err != nil || !passed {
		os.Exit(1)
	}
}

// report returns true if at least one package ran and all packages passed.
func report(in io.Reader, out io.Writer) (bool, error) {
	var (
		output   = map[string]string{} // by package and test, or by import path for build errors
		running  = map[string]bool{}   // packages without a result
		open     = map[string]string{} // tests without a result, and their packages
		skipped  = map[string]int{}    // tests by reason
		tests    int
		packages int
		shown    []string
		failures []string // keys of output
		races    []string // keys of output
	)
	for dec := json.NewDecoder(in); ; {
		var e event
		if err := dec.Decode(&e); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return false, fmt.Errorf("read the output of go test -json: %w", err)
		}
		if e.Test == "" && slices.Contains([]string{"pass", "fail", "skip"}, e.Action) {
			delete(running, e.Package)
		}
		key := strings.TrimSpace(e.Package + e.ImportPath + " " + e.Test)
		switch e.Action {
		case "run":
			open[key] = e.Package
		case "pass", "fail", "skip":
			delete(open, key)
		}
		switch e.Action {
		case "start":
			running[e.Package] = true
		case "output", "build-output":
			output[key] += e.Output
			// The detector's report can appear in the output of a parallel test that passes.
			if strings.HasPrefix(e.Output, "WARNING: DATA RACE") && !slices.Contains(races, key) {
				races = append(races, key)
			}
			if e.Test == "" && (strings.HasPrefix(e.Output, "ok  \t") || strings.HasPrefix(e.Output, "FAIL\t")) {
				fmt.Fprint(out, e.Output)
			}
		case "attr":
			if e.Key == "shown" {
				shown = append(shown, e.Value)
			}
		case "fail", "build-fail":
			failures = append(failures, key)
			if e.Test == "" {
				// After a panic, the package ends, but its running tests have no
				// result.
				for _, test := range slices.Sorted(maps.Keys(open)) {
					if open[test] == e.Package {
						failures = append(failures, test)
						delete(open, test)
					}
				}
			}
		case "skip":
			if e.Test != "" {
				skipped[reason(output[key])]++
			}
		case "pass":
			if e.Test == "" {
				packages++
			} else if !strings.Contains(e.Test, "/") {
				tests++
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(running)) {
		failures = append(failures, name)
		output[name] += name + " did not finish\n"
	}
	if len(failures) == 0 && packages == 0 {
		fmt.Fprintln(out, "\nFAILED: no tests ran")
		return false, nil
	}
	if len(failures) > 0 {
		races = slices.DeleteFunc(races, func(key string) bool { return slices.Contains(failures, key) })
		for _, key := range slices.Concat(races, failures) {
			fmt.Fprintf(out, "\n%s", output[key])
		}
		fmt.Fprintf(out, "\nFAILED: %d tests passed, but not\n", tests)
		for _, key := range failures {
			fmt.Fprintf(out, "  %s\n", key)
		}
		return false, nil
	}
	fmt.Fprintf(out, "\nPASSED: %d tests in %d packages.\n", tests, packages)
	for _, line := range shown {
		fmt.Fprintf(out, "  %s\n", line)
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(out, "  %d skipped: %s\n", skipped[why], why)
	}
	return true, nil
}

// reason returns the message of t.Skip from the output of a test. It follows
// the last "file.go:12: ".
func reason(output string) string {
	for line := range strings.Lines(output) {
		if _, why, ok := strings.Cut(line, "_test.go:"); ok {
			_, why, _ = strings.Cut(why, ": ")
			output = why
		}
	}
	return strings.TrimSpace(output)
}
