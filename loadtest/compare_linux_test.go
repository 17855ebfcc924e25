package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestCompareMeasuresRealClusters(t *testing.T) {
	need.Time(t)
	kvnode := gobuild.Program(t, "cmd/kvnode")
	var stdout, stderr strings.Builder
	args := strings.Fields("compare --rows headline,go,tls,multikey,valkey,transfer,etcd,busy,script,one-collection,sizes,turnover,memory,latency,idle --keys 200 --callers 8 --value-size 5000 --elements 100 --jobs 100 --space-wait 0 --rounds 1 --duration 30ms --env PARTITION_COUNT=3")
	if etcd, err := exec.LookPath("etcd"); err == nil {
		args = append(args, "--etcd", etcd)
	}
	if valkey, err := exec.LookPath("valkey-server"); err == nil {
		args = append(args, "--valkey", valkey, "--rows", "go-valkey")
	}
	if got := run(t.Context(), append(args, "--kvnode", kvnode), noEnv, &stdout, &stderr); got != exitOK {
		t.Fatalf("exit code %d\nstdout: %s\nstderr: %s", got, &stdout, &stderr)
	}
	requireVerdict(t, exitOK, stdout.String())
	for _, want := range []string{"GET: Go client to cluster client", "SET: plain client, TLS to none", "transfer by MULTI", "MGET of 100", "two hot keys", "undeclared key", "RPOP on one key", "DEL after ZADD", "disk space", "on etcd", "p99.9", "GET: HTTP to", "server CPU per op", "Disk: ", "idle CPU usage", "resident memory of kvstore-tls: "} {
		if !strings.Contains(stdout.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &stdout)
		}
	}
}
