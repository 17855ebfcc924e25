package main

import (
	"strings"
	"testing"
)

func TestQueueDemoUsage(t *testing.T) {
	for args, want := range map[string]string{
		"--jobs 0":                 "--jobs is 0: use 1 to 1000000",
		"--scenarios=":             "--scenarios is empty",
		"--scenarios kill,explode": `--scenarios has "explode": use some of: kill, stall, connected, worker`,
		"--redis /nowhere/redis":   "use the path of redis-server",
		"--kvnode /nowhere/kvnode": "--kvnode is",
	} {
		var stdout, stderr strings.Builder
		got := run(t.Context(), strings.Fields("demo-queues "+args), noEnv, &stdout, &stderr)
		if got != exitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: exit code %d: %s", args, got, &stderr)
		}
	}
}
