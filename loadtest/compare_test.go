package main

import (
	"os"
	"strings"
	"testing"
)

func TestCompareUsage(t *testing.T) {
	for _, tc := range []struct {
		args   []string
		stderr string
	}{
		{[]string{"--rows", "go,fast"}, `--rows has "fast": use some of: go, plain, pipeline`},
		{[]string{"--rows", ""}, "--rows is empty"},
		{[]string{"--keys", "10,many"}, `--keys has "many": use whole numbers`},
		{[]string{"--keys", "0"}, `--keys has "0"`},
		{[]string{"--rounds", "0"}, "--rounds is 0: use at least 1"},
		{[]string{"--duration", "0s"}, "--duration is 0s: use more than 0"},
		{[]string{"--warmup", "-1s"}, "--warmup is -1s: use 0 or more"},
		{[]string{"--callers", "0"}, "--callers is 0: use 1 to 3000"},
		{[]string{"--value-size", "15"}, "--value-size is 15: use 16 to 16777216 bytes"},
		{[]string{"--value-size", "17MiB"}, "--value-size is 17825792: use 16 to"},
		{[]string{"--elements", "0"}, "--elements is 0: use 1 to"},
		{[]string{"--jobs", "0"}, "--jobs is 0: use 1 to"},
		{[]string{"--space-wait", "-1s"}, "--space-wait is -1s: use 0 or more"},
		{[]string{"--redis", t.TempDir()}, "use the path of redis-server"},
		{[]string{"--env", "GOGC"}, `--env is "GOGC": use NAME=value`},
		{[]string{"--valkey", t.TempDir()}, "use the path of valkey-server"},
		{[]string{"--etcd", t.TempDir()}, "use the path of etcd"},
		{[]string{"--kvnode", "/nowhere/kvnode"}, "--kvnode is"},
		{[]string{"--kvnode", os.Args[0], "--profiles", os.Args[0]}, "use a directory"},
		{[]string{"--kvnode", os.Args[0], "--plot", t.TempDir()}, "use a file"},
	} {
		var stdout, stderr strings.Builder
		got := run(t.Context(), append([]string{"compare"}, tc.args...), noEnv, &stdout, &stderr)
		if got != exitUsage || !strings.Contains(stderr.String(), tc.stderr) {
			t.Errorf("%v: exit code %d: %s", tc.args, got, &stderr)
		}
	}
}
