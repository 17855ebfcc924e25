package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

func TestOnlyANodeWithoutClusterSettingsCreatesItsOwnCluster(t *testing.T) {
	check := func(name, value, refusal string) {
		t.Helper()
		env := map[string]string{"DATA_DIR": t.TempDir(), "COMPANION": "false"}
		env[name] = value
		var stderr strings.Builder
		code := run(t.Context(), []string{"config"}, env, io.Discard, &stderr)
		if (code == exitOK) != (refusal == "") || !strings.Contains(stderr.String(), refusal) {
			t.Errorf("%s=%s: exit code %d and %q, want %q", name, value, code, &stderr, refusal)
		}
	}
	for name, value := range map[string]string{"LOG_LEVEL": "debug", "HTTP_ADDR": "localhost:8000", "RESP_ADDR": ":6379", "ANONYMOUS": "no", "BOOTSTRAP_PARTITION_COUNT": "256"} {
		check(name, value, "")
	}
	for name, value := range map[string]string{
		"BOOTSTRAP": "false", "JOIN_ADDR": freeport.Addr(t), "CLUSTER_NAME": "shop", "PARTITION_COUNT": "16", "REPLICATION_FACTOR": "3",
		"MIN_IN_SYNC": "1", "LEASE_DURATION": "2s", "ZONE": "a", "WEIGHT": "1", "ADVERTISE_ADDR": "a", "JOIN_TOKEN": "x", "JOIN_TOKEN_FILE": "x", "INSECURE": "true",
		"HTTP_ADDR": "0.0.0.0:8080", "RAFT_ADDR": "0.0.0.0:9001", "RESP_ADDR": "0.0.0.0:6379",
	} {
		check(name, value, "and "+name+" is")
	}
	check("NODE_ID", "node-1", "set BOOTSTRAP")
	for file, content := range map[string]string{
		tokenFile:         "0123456789abcdef",
		"clusterkit.json": `{"node_id":"node-1","cluster_uuid":"c","founder":true,"config":{"min_in_sync":2}}`,
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		check("DATA_DIR", dir, "and DATA_DIR has")
	}
}
