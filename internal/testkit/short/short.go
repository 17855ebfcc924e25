// Package short marks slow tests, which `make test` skips.
package short

import "testing"

// Skip skips the calling test under `go test -short`, which `make test` uses.
func Skip(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("takes too long for make test; make test-long runs it")
	}
}
