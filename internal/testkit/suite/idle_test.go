package main

import (
	"errors"
	"strings"
	"testing"
)

func TestARunWithoutATestIsNoSuccess(t *testing.T) {
	const (
		passed    = "--- PASS: TestA (0.00s)\nPASS\nok  \ta\t0.1s\n"
		unmatched = "testing: warning: no tests to run\nPASS\nok  \tb\t0.1s [no tests to run]\n"
	)
	for _, tc := range []struct {
		name, output string
		want         error
	}{
		{"a test passes", passed, nil},
		{"the pattern matches in one of two packages", unmatched + passed, nil},
		{"the pattern matches no test", unmatched, errIdle},
		{"the pattern matches no subtest", "--- PASS: TestA (0.00s)\n" + unmatched, errIdle},
		{"the test is skipped", "--- SKIP: TestA (0.00s)\nPASS\nok  \ta\t0.1s", errIdle},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var a activity
			var out strings.Builder
			if err := a.copyLines(&out, strings.NewReader(tc.output)); err != nil || out.String() != tc.output {
				t.Errorf("the copy is %q: %v", &out, err)
			}
			if err := a.check(); !errors.Is(err, tc.want) {
				t.Errorf("got %v, want %v", err, tc.want)
			}
		})
	}
}
