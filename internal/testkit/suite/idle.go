package main

import (
	"bufio"
	"errors"
	"io"
	"strings"
)

// errIdle is the result of a run that checked nothing, which `go test` itself calls a success.
var errIdle = errors.New("no test has run: check the pattern of -run, and whether the test was skipped or is in another suite")

// activity reads the lines of `go test -v`, and notices whether a test has run.
type activity struct {
	// testPassed is not enough: with -run TestA/typo, TestA passes without running a subtest.
	testPassed, patternMatched bool
}

func (a *activity) read(line string) {
	if strings.HasPrefix(line, "--- PASS: ") {
		a.testPassed = true
	}
	if strings.HasPrefix(line, "ok  \t") && !strings.Contains(line, "[no tests to run]") {
		a.patternMatched = true
	}
}

// check returns errIdle unless a test has run.
func (a *activity) check() error {
	if a.testPassed && a.patternMatched {
		return nil
	}
	return errIdle
}

// copyLines reads all lines of in, and writes each to out at once.
func (a *activity) copyLines(out io.Writer, in io.Reader) error {
	lines := bufio.NewReader(in)
	for {
		line, readErr := lines.ReadString('\n')
		a.read(line)
		if _, err := io.WriteString(out, line); err != nil {
			return err
		}
		if errors.Is(readErr, io.EOF) {
			return nil
		}
		if readErr != nil {
			return readErr
		}
	}
}
