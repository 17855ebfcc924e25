package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func settingsFile(t *testing.T, lines ...string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "kvnode.conf")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestConfig compares the table of kvnode config with what was set at each of the four places.
func TestConfig(t *testing.T) {
	file := settingsFile(t, "# a node", "", "NODE_ID=from-file", "ZONE = rack-1", `NODE_NAME="the first"`, "WEIGHT=3", "JOIN_TOKEN=a secret that nobody may see")
	env := environment{"CONFIG_FILE": file, "WEIGHT": "2", "ZONE": "rack-2", "BOOTSTRAP": "true", "COMPANION": "false"}
	var stdout, stderr output
	if code := run(t.Context(), []string{"config", "--zone", "rack-3"}, env, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, stderr.String())
	}
	found := map[string]string{}
	for line := range strings.Lines(stdout.String()) {
		name, rest, _ := strings.Cut(line, " ")
		found[name] = strings.Join(strings.Fields(rest), " ")
	}
	for name, want := range map[string]string{
		"NODE_ID": "from-file " + file, "NODE_NAME": "the first " + file, "JOIN_TOKEN": "(secret) " + file,
		"WEIGHT": "2 environment", "ZONE": "rack-3 command line", "DATA_DIR": "./data default", "PARTITION_COUNT": "16 default", "RESP_ADDR": "disabled default",
	} {
		if found[name] != want {
			t.Errorf("%s is %q, want %q", name, found[name], want)
		}
	}
}

func TestBadConfigFile(t *testing.T) {
	for _, tc := range []struct {
		name  string
		lines []string
		words []string
	}{
		{"unknown setting", []string{"# first", "DATADIR=/data"}, []string{"kvnode.conf:2", "no setting DATADIR", "did you mean DATA_DIR?"}},
		{"removed setting", []string{"MIGRATION_P99_MULTIPLE=3"}, []string{"kvnode.conf:1", "no setting MIGRATION_P99_MULTIPLE", "remove the line"}},
		{"no value", []string{"BOOTSTRAP"}, []string{"kvnode.conf:1", `"BOOTSTRAP" is not like NAME=value`}},
		{"repeated", []string{"ZONE=a", "ZONE=b"}, []string{"kvnode.conf:2", "ZONE is there twice"}},
		{"wrong value", []string{"WEIGHT=heavy"}, []string{"WEIGHT", `"heavy"`, "use a whole number"}},
		{"weight out of range", []string{"WEIGHT=1001"}, []string{"WEIGHT", "1001", "use 1 to 1000"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			wantRefusal(t, valid(t).with("CONFIG_FILE", settingsFile(t, tc.lines...)), nil, exitUsage, tc.words...)
		})
	}
	wantRefusal(t, valid(t).with("CONFIG_FILE", "/none.conf"), nil, exitUsage, "CONFIG_FILE", "no such file")
}
