package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// cpuLine is the line that [runBinary] adds to the output of a package.
const cpuLine = "the tests used %f CPU seconds\n"

const mainModule = "github.com/skshohagmiah/clusterkit"

// slowestTests is the number of tests whose time a report shows.
const slowestTests = 15

// event is one line of `go test -json`; see `go doc test2json`.
type event struct {
	Action, Package, Test, Output, ImportPath, Key, Value string
	Elapsed                                               float64
}

// key names the test of the event, or else its package or the build that failed.
func (e event) key() string { return strings.TrimSpace(e.Package + e.ImportPath + " " + e.Test) }

// report collects the events of `go test -json`. It prints the result of each package when the
// package ends. A test adds a line to the summary with t.Attr("shown", "...").
type report struct {
	out      io.Writer
	output   map[string]string  // by key
	running  map[string]bool    // packages without a result
	open     map[string]string  // tests without a result, and their packages
	skipped  map[string]int     // tests by reason
	cpu      map[string]float64 // seconds by package
	passed   []event            // tests, without their subtests
	packages int                // those that passed
	shown    []string
	failures []string // keys
	races    []string // keys
	activity activity
}

func newReport(out io.Writer) *report {
	return &report{
		out:     out,
		output:  map[string]string{},
		running: map[string]bool{},
		open:    map[string]string{},
		skipped: map[string]int{},
		cpu:     map[string]float64{},
	}
}

func (r *report) read(in io.Reader) error {
	decoder := json.NewDecoder(in)
	for {
		var e event
		err := decoder.Decode(&e)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the output of go test -json: %w", err)
		}
		r.add(e)
	}
}

func (r *report) add(e event) {
	switch e.Action {
	case "start":
		r.running[e.Package] = true
	case "run":
		r.open[e.key()] = e.Package
	case "output", "build-output":
		r.addOutput(e)
	case "attr":
		if e.Key == "shown" {
			r.shown = append(r.shown, e.Value)
		}
	case "build-fail":
		r.failures = append(r.failures, e.key())
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(e)
		}
	}
}

func (r *report) addOutput(e event) {
	var seconds float64
	if _, err := fmt.Sscanf(e.Output, cpuLine, &seconds); err == nil {
		r.cpu[e.Package] = seconds
		return
	}
	r.output[e.key()] += e.Output
	r.activity.read(e.Output)
	// The detector's report can appear in the output of a parallel test that passes.
	if strings.HasPrefix(e.Output, "WARNING: DATA RACE") && !slices.Contains(r.races, e.key()) {
		r.races = append(r.races, e.key())
	}
	if e.Test == "" && (strings.HasPrefix(e.Output, "ok  \t") || strings.HasPrefix(e.Output, "FAIL\t")) {
		fmt.Fprintf(r.out, "%s\t%.1fs CPU\n", strings.TrimSpace(e.Output), r.cpu[e.Package])
	}
}

func (r *report) endTest(e event) {
	delete(r.open, e.key())
	switch {
	case e.Action == "fail":
		r.failures = append(r.failures, e.key())
	case e.Action == "skip":
		r.skipped[reason(r.output[e.key()])]++
	case !strings.Contains(e.Test, "/"):
		r.passed = append(r.passed, e)
	}
}

func (r *report) endPackage(e event) {
	delete(r.running, e.Package)
	switch e.Action {
	case "pass":
		r.packages++
	case "fail":
		r.failures = append(r.failures, e.key())
		// After a panic, the package ends, but its running tests have no result.
		for _, test := range slices.Sorted(maps.Keys(r.open)) {
			if r.open[test] == e.Package {
				r.failures = append(r.failures, test)
			}
		}
	}
}

// printTimes prints where the time went. total is the CPU time of `go test` in seconds.
func (r *report) printTimes(total float64) {
	slices.SortStableFunc(r.passed, func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	fmt.Fprintln(r.out, "\nThe slowest tests:")
	for _, e := range r.passed[:min(slowestTests, len(r.passed))] {
		fmt.Fprintf(r.out, "%7.1fs  %s\n", e.Elapsed, e.key())
	}
	var tests float64
	for _, seconds := range r.cpu {
		tests += seconds
	}
	fmt.Fprintf(r.out, "CPU time: %.0fs in the tests, %.0fs to compile and link them.\n", tests, total-tests)
}

// printResult prints a summary, or the output of all failed tests. It returns true if at least one
// test ran and all packages passed.
func (r *report) printResult() bool {
	for _, name := range slices.Sorted(maps.Keys(r.running)) {
		r.failures = append(r.failures, name)
		r.output[name] += name + " did not finish\n"
	}
	if len(r.failures) > 0 {
		r.printFailures()
		return false
	}
	idle := r.activity.check()
	if idle != nil {
		fmt.Fprintf(r.out, "\nFAILED: %v\n", idle)
	} else {
		fmt.Fprintf(r.out, "\nPASSED: %d tests in %d packages.\n", len(r.passed), r.packages)
	}
	for _, line := range r.shown {
		fmt.Fprintf(r.out, "  %s\n", line)
	}
	for _, why := range slices.Sorted(maps.Keys(r.skipped)) {
		fmt.Fprintf(r.out, "  %d skipped: %s\n", r.skipped[why], why)
	}
	return idle == nil
}

func (r *report) printFailures() {
	races := slices.DeleteFunc(r.races, func(key string) bool { return slices.Contains(r.failures, key) })
	for _, key := range slices.Concat(races, r.failures) {
		fmt.Fprintf(r.out, "\n%s", r.output[key])
	}
	fmt.Fprintf(r.out, "\nFAILED: %d tests passed, but not\n", len(r.passed))
	for _, key := range r.failures {
		fmt.Fprintf(r.out, "  %s\n", asArguments(key))
	}
}

// asArguments turns a key into the arguments that run its test again, such as "./kvstore -run TestOpen".
func asArguments(key string) string {
	key = strings.Replace(key, mainModule, ".", 1)
	return strings.Replace(key, " Test", " -run Test", 1)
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
