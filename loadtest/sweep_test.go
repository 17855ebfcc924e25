package main

import (
	"runtime"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestSweepUsage(t *testing.T) {
	for arg, want := range map[string]string{
		"--apis=grpc":   `--apis has "grpc": use some of [redis http go]`,
		"--axes=":       "--axes is empty",
		"--rtt=-1ms":    `--rtt has "-1ms": use values from 0s to 100ms`,
		"--sizes=16,15": `--sizes has "15": use values from 16 to`,
		"--depths=deep": `--depths has "deep"`,
		"--clients=":    "--clients is empty",
		"--duration=0s": "--duration is 0s: use more than 0",
		"--env=GOGC":    `--env is "GOGC": use NAME=value`,
	} {
		var stdout, stderr strings.Builder
		got := run(t.Context(), []string{"sweep", arg}, noEnv, &stdout, &stderr)
		if got != exitUsage || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: exit code %d: %s", arg, got, &stderr)
		}
	}
}

func TestSweepMeasuresARealCluster(t *testing.T) {
	need.Time(t)
	if runtime.GOOS != "linux" {
		need.Missing(t, "the sweep reads /proc")
	}
	// A series of one point cannot have a cliff, so the speed of the machine does not matter.
	args := strings.Fields("sweep --apis http --axes depth --depths 10 --rtt 0 --duration 30ms --env PARTITION_COUNT=3")
	var stdout, stderr strings.Builder
	got := run(t.Context(), append(args, "--kvnode", gobuild.Program(t, "cmd/kvnode")), noEnv, &stdout, &stderr)
	requireVerdict(t, got, stdout.String())
	if got != exitOK || !strings.Contains(stdout.String(), "depth 10") {
		t.Errorf("exit code %d\nstdout: %s\nstderr: %s", got, &stdout, &stderr)
	}
}
