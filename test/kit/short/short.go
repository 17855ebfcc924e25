// Package short marks slow tests, which `go test -short` skips or shortens.
package short

import "testing"

// Skip marks a long test, which the flag -short skips.
func Skip(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("takes too long for -short")
	}
}

// Heavy marks a long test that the race detector would make too slow. It runs only with neither
// -short nor -race.
func Heavy(tb testing.TB) {
	tb.Helper()
	if Reduced() {
		tb.Skip("takes too long for -short and for the race detector")
	}
}

// Reduced reports whether a test with many seeds or cases should run only a few of them.
// That is so with -short, and with the race detector.
func Reduced() bool { return testing.Short() || raceDetector }
