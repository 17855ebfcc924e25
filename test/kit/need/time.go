package need

import "testing"

// Time marks a long test, which the flag -short skips.
func Time(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("takes too long for -short")
	}
}

// FullSpeed marks a long test that the race detector would make too slow. It runs only with neither
// -short nor -race.
func FullSpeed(tb testing.TB) {
	tb.Helper()
	if FewCases() {
		tb.Skip("takes too long for -short and for the race detector")
	}
}

// FewCases reports whether a test with many seeds or cases should run only a few of them.
// That is so with -short, and with the race detector.
func FewCases() bool { return testing.Short() || raceDetector }
