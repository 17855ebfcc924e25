package main

import (
	"os"
	"strings"
	"testing"
)

func TestCompareReleaseUsage(t *testing.T) {
	for _, tc := range []struct {
		args   []string
		stderr string
	}{
		{nil, "--baseline is missing"},
		{[]string{"--pairs", "0"}, "--pairs is 0: use an even number"},
		{[]string{"--pairs", "3"}, "--pairs is 3: use an even number"},
		{[]string{"--duration", "1ms"}, "--duration is 1ms: use at least 100ms"},
		{[]string{"--baseline", t.TempDir()}, "use the path of kvnode"},
		{[]string{"--baseline", os.Args[0], "--kvnode", "/nowhere/kvnode"}, "--kvnode is"},
	} {
		var stdout, stderr strings.Builder
		got := run(t.Context(), append([]string{"compare-release"}, tc.args...), noEnv, &stdout, &stderr)
		if got != exitUsage || !strings.Contains(stderr.String(), tc.stderr) {
			t.Errorf("%v: exit code %d: %s", tc.args, got, &stderr)
		}
	}
}
