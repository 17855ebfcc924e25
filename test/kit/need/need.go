// Package need skips a test that lacks what it needs: time, or something of the machine, such as root or Docker.
//
// With CLUSTERKIT_NO_SKIPS=1 in the environment, a test fails if the machine lacks something. CI sets it on a
// machine that should have everything, so that no test is left out unnoticed.
package need

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
)

const noSkips = "CLUSTERKIT_NO_SKIPS"

// Missing ends a test that this machine cannot run. The message says what is missing.
func Missing(tb testing.TB, format string, args ...any) {
	tb.Helper()
	why := fmt.Sprintf(format, args...)
	if value, _ := os.LookupEnv(noSkips); value == "1" {
		tb.Fatalf("%s, and %s=1 forbids skipping the test", why, noSkips)
	}
	tb.Skip(why)
}

// Met takes the result of a function such as cable.Lacks, and calls [Missing] unless it is "".
func Met(tb testing.TB, lacks string) {
	tb.Helper()
	if lacks != "" {
		Missing(tb, "%s", lacks)
	}
}

// Root calls [Missing] unless the test runs as root.
func Root(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() != 0 {
		Missing(tb, "the test needs root")
	}
}

// Program returns the path of a program in PATH. It calls [Missing] if there is none.
func Program(tb testing.TB, name string) string {
	tb.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(tb, "%s is not installed", name)
	}
	return path
}
