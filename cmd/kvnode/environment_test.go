package main

import (
	"io"
	"strings"
	"testing"
)

// misspellingsIn returns the warnings about the names in an environment.
func misspellingsIn(t *testing.T, env environment) string {
	t.Helper()
	cfg, _, _ := readConfig(nil, env.with("DATA_DIR", t.TempDir()))
	return strings.Join(cfg.misspelled, "\n")
}

func TestNearMissOfASettingGetsASuggestion(t *testing.T) {
	for meant, names := range map[string][]string{
		"JOIN_ADDR": {
			"JOIN_ADDRS", "JOIN_ADRD", "JION_ADDR", "JOIN_ADR", "join_addr", "JoinAddr", "JOINADDR", "JOIN-ADDR", "JOIN__ADDR", "JOIN_ADDR ",
			"JOIN_ADDRESS", "JOIN_ADDRESSES", "KVNODE_JOIN_ADDR", "KVNODE_JOIN_ADDRS", "CLUSTERKIT_JOIN_ADDR", "JOIN_ADDR\x1b",
		},
		"JOIN_TOKEN":         {"JOIN_TOKENS", "KV_JOIN_TOKEN"},
		"JOIN_TOKEN_FILE":    {"JOIN_TOKENFILE"},
		"NODE_ID":            {"NODEID", "NODE_DI", "KVNODE_ID", "KVNODE_NODE_ID"},
		"ZONE":               {"ZONES", "zone", "ZOEN"},
		"WEIGHT":             {"WIEGHT"},
		"HOST_NAMES":         {"HOST_NAME", "HOSTNAMES"},
		"CONFIG_FILE":        {"CONFIGFILE"},
		"DATA_DIR":           {"DATA_DIRECTORY"},
		"REPLICATION_FACTOR": {"REPLICATON_FACTORS"},
	} {
		for _, name := range names {
			got := misspellingsIn(t, environment{name: secret})
			if !strings.HasSuffix(got, "did you mean "+meant+"?") || strings.Contains(got, secret) || strings.Contains(got, "\x1b") {
				t.Errorf("%q: the warning is %q, want one that suggests %s", name, got, meant)
			}
		}
	}
}

func TestUnrelatedVariablesGetNoWarning(t *testing.T) {
	env := environment{"JOIN_ADDRS": "", "KVNODE_ZONE": "a", "ZONE": "a"}
	for name := range strings.FieldsSeq(`
		HOSTNAME HOME PATH LOGNAME TMPDIR TZ HEIGHT DONE _ KV KVNODE XDG_DATA_DIRS SSL_CERT_FILE HTTP_PROXY http_proxy
		NODE_ENV NODE_IP NODE_PATH POD_NAME NAMESPACE STATE_DIRECTORY INVOCATION_ID REDIS_ADDR GOTRACEBACK
		KUBERNETES_SERVICE_HOST KVNODE_PORT KVNODE_SERVICE_HOST KVNODE_SERVICE_PORT_HTTP KVNODE_PORT_8080_TCP_ADDR
		KVCTL_ENDPOINTS KVCTL_TOKEN KVNODE_IMAGE NODE_1_PORT COMPOSE_PROJECT_NAME`) {
		env[name] = "1"
	}
	if got := misspellingsIn(t, env); got != "" {
		t.Error(got)
	}
}

func TestMisspellingIsReportedEvenIfTheNodeCannotStart(t *testing.T) {
	env := environment{"NODE_ID": "node-2", "JOIN_ADDRS": "127.0.0.1:1", "DATA_DIR": t.TempDir()}
	for _, args := range [][]string{{}, {"config"}} {
		var stderr output
		code := run(t.Context(), args, env, io.Discard, &stderr)
		if code != exitUsage || strings.Count(stderr.String(), "JOIN_ADDRS is ignored") != 1 {
			t.Errorf("kvnode %v: exit code %d: %s", args, code, &stderr)
		}
	}
}
