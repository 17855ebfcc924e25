package main

import (
	"strings"
	"testing"
)

func TestReport(t *testing.T) {
	const passing = `{"Action":"start","Package":"a"}
{"Action":"attr","Package":"a","Test":"TestA","Key":"shown","Value":"two and two are four"}
{"Action":"pass","Package":"a","Test":"TestA/sub"}
{"Action":"output","Package":"a","Test":"TestA","Output":"--- PASS: TestA (0.00s)\n"}
{"Action":"pass","Package":"a","Test":"TestA"}
{"Action":"output","Package":"a","Test":"TestB","Output":"    a_test.go:4: slow: later\n"}
{"Action":"output","Package":"a","Test":"TestB","Output":"--- SKIP: TestB (0.00s)\n"}
{"Action":"skip","Package":"a","Test":"TestB"}
{"Action":"output","Package":"a","Output":"the tests used 2.500000 CPU seconds\n"}
{"Action":"output","Package":"a","Output":"ok  \ta\t0.1s\n"}
{"Action":"pass","Package":"a"}
`
	for _, tc := range []struct {
		name, events string
		passed       bool
		want         string
	}{
		{"all pass", passing, true, "ok  \ta\t0.1s\t2.5s CPU\n\nPASSED: 1 tests in 1 packages.\n  two and two are four\n  1 skipped: slow: later\n"},
		{"a test panics", passing + `{"Action":"start","Package":"b"}
{"Action":"run","Package":"b","Test":"TestC"}
{"Action":"output","Package":"b","Test":"TestC","Output":"panic: wrong\n"}
{"Action":"output","Package":"b","Output":"FAIL\tb\t0.1s\n"}
{"Action":"fail","Package":"b"}
`, false, "ok  \ta\t0.1s\t2.5s CPU\nFAIL\tb\t0.1s\t0.0s CPU\n\nFAIL\tb\t0.1s\n\npanic: wrong\n\nFAILED: 1 tests passed, but not\n  b\n  b -run TestC\n"},
		{"a test fails", passing + `{"Action":"start","Package":"b"}
{"Action":"output","Package":"b","Test":"TestC","Output":"    b_test.go:7: wrong\n"}
{"Action":"fail","Package":"b","Test":"TestC"}
{"Action":"output","Package":"b","Output":"FAIL\tb\t0.1s\n"}
{"Action":"fail","Package":"b"}
`, false, "ok  \ta\t0.1s\t2.5s CPU\nFAIL\tb\t0.1s\t0.0s CPU\n\n    b_test.go:7: wrong\n\nFAIL\tb\t0.1s\n\nFAILED: 1 tests passed, but not\n  b -run TestC\n  b\n"},
		{"a race is reported in a test that passes", `{"Action":"output","Package":"b","Test":"TestC","Output":"WARNING: DATA RACE\n"}
{"Action":"pass","Package":"b","Test":"TestC"}
{"Action":"fail","Package":"b","Test":"TestD"}
`, false, "\nWARNING: DATA RACE\n\n\nFAILED: 1 tests passed, but not\n  b -run TestD\n"},
		{"a package does not build", `{"ImportPath":"c","Action":"build-output","Output":"c.go:1: undefined\n"}
{"ImportPath":"c","Action":"build-fail"}
`, false, "\nc.go:1: undefined\n\nFAILED: 0 tests passed, but not\n  c\n"},
		{"go test is killed", passing + `{"Action":"start","Package":"b"}
{"Action":"skip","Package":"b","Test":"TestC"}
`, false, "ok  \ta\t0.1s\t2.5s CPU\n\nb did not finish\n\nFAILED: 1 tests passed, but not\n  b\n"},
		{"nothing runs", "", false, "\nFAILED: " + errIdle.Error() + "\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var out strings.Builder
			r := newReport(&out)
			err := r.read(strings.NewReader(tc.events))
			passed := r.printResult()
			if passed != tc.passed || err != nil || out.String() != tc.want {
				t.Errorf("passed %t, %v, with\n%s\nwant\n%s", passed, err, out.String(), tc.want)
			}
		})
	}
}

func TestReportShowsWhereTheTimeWent(t *testing.T) {
	var out strings.Builder
	r := newReport(&out)
	r.add(event{Action: "pass", Package: "a", Test: "TestFast", Elapsed: 1})
	r.add(event{Action: "pass", Package: "a", Test: "TestSlow", Elapsed: 12})
	r.add(event{Action: "output", Package: "a", Output: "the tests used 7.000000 CPU seconds\n"})
	r.printTimes(10)
	const want = `
The slowest tests:
   12.0s  a TestSlow
    1.0s  a TestFast
CPU time: 7s in the tests, 3s to compile and link them.
`
	if out.String() != want {
		t.Errorf("got %s\nwant %s", &out, want)
	}
}

func TestAFailureIsNamedByItsArguments(t *testing.T) {
	if got := asArguments(mainModule + "/kvstore TestOpen/again"); got != "./kvstore -run TestOpen/again" {
		t.Errorf("got %q", got)
	}
}
