package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFaultsUsage(t *testing.T) {
	used := t.TempDir()
	if err := os.WriteFile(filepath.Join(used, eventsLog), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args   []string
		stderr string
	}{
		{[]string{"--faults", "explode"}, `unknown fault "explode", use one of: kill, pause`},
		{[]string{"--faults", "kill:none"}, "use one of: primary, replica, leader, both, all"},
		{[]string{"--driver", "cloud"}, `--driver is "cloud": use one of: auto, process, netns, compose`},
		{[]string{"--target", "memcached"}, `--target is "memcached": use one of: http, client, resp, resp-cluster`},
		{[]string{"--nodes", "2"}, "--nodes is 2"},
		{[]string{"--rate", "0"}, "--rate and --recover-within"},
		{[]string{"--think", "0"}, "--think is 0s"},
		{[]string{"--hold", "-1s"}, "hold is -1s"},
		{[]string{"--kvnode", "/nowhere/kvnode"}, "--kvnode is"},
		{[]string{"--kvnode", os.Args[0], "--kvctl", "/nowhere/kvctl"}, "--kvctl is"},
		{[]string{"--kvnode", os.Args[0], "--upgrade-from", "/nowhere/kvnode"}, "--upgrade-from is"},
		{[]string{"--kvnode", os.Args[0], "--upgrade-from", os.Args[0], "--driver", "compose"}, "--upgrade-from does not work"},
		{[]string{"--kvnode", os.Args[0], "--out", used}, "it has the logs of an earlier run"},
	} {
		var stdout, stderr strings.Builder
		got := run(t.Context(), append([]string{"faults"}, tc.args...), noEnv, &stdout, &stderr)
		if got != exitUsage || !strings.Contains(stderr.String(), tc.stderr) {
			t.Errorf("%v: exit code %d: %s", tc.args, got, &stderr)
		}
	}
}

func TestFaultsList(t *testing.T) {
	var stdout, stderr strings.Builder
	if got := run(t.Context(), []string{"faults", "--list"}, noEnv, &stdout, &stderr); got != exitOK || !strings.Contains(stdout.String(), "membership:join|drain|leave") {
		t.Errorf("exit code %d\n%s%s", got, &stdout, &stderr)
	}
}
