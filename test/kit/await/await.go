// Package await is the one way in which tests wait for a condition, such as a state that nodes report
// over HTTP. It works on the real clock, and on that of a [testing/synctest] bubble.
package await

import (
	"errors"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen.
const Timeout = time.Minute

// The pause between two checks is a tenth of the time waited so far, within these limits.
const (
	minPause = 5 * time.Millisecond
	maxPause = 100 * time.Millisecond
)

// True waits until the condition holds. After [Timeout], it ends the test with what it waited for.
func True(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	NoError(tb, what, Check(condition))
}

// NoError is like [True], for a check that says why the condition does not hold yet.
func NoError(tb testing.TB, what string, check func() error) {
	tb.Helper()
	Within(tb, Timeout, what, check)
}

// Within is like [NoError], with another timeout.
func Within(tb testing.TB, timeout time.Duration, what string, check func() error) {
	tb.Helper()
	if err := Poll(timeout, check); err != nil {
		tb.Fatalf("waited %s for %s: %v", timeout, what, err)
	}
}

// Poll calls check until it returns nil or the time is up, and returns its last result.
func Poll(timeout time.Duration, check func() error) error {
	start := time.Now()
	for {
		err := check()
		waited := time.Since(start)
		if err == nil || waited >= timeout {
			return err
		}
		<-time.After(min(max(waited/10, minPause), maxPause, timeout-waited))
	}
}

// Check turns a condition into a check.
func Check(condition func() bool) func() error {
	return func() error {
		if condition() {
			return nil
		}
		return errors.New("the condition is false")
	}
}
