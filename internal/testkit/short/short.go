// Package short marks slow tests, which `go test -short` skips.
package short

import "testing"

// Skip marks a long test. The flag -short skips it, and `make test-long` runs it with the race detector.
func Skip(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("takes too long for -short; make test-long runs it")
	}
}

// Heavy marks a long test that the race detector would make too slow.
// The flag -short skips it, and `make test-heavy` runs it without the race detector.
func Heavy(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("takes too long for -short; make test-heavy runs it")
	}
}
