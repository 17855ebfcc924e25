package main

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

func TestEtcdctlAndConsulHabitsGetAHintWithoutACluster(t *testing.T) {
	for typed, want := range map[string]string{
		"member list":                                "kvctl node ls",
		"help member remove":                         "kvctl node decommission",
		"--endpoints=a:1 -w table member list":       "kvctl node ls",
		"--user root:secret --debug endpoint health": "kvctl status",
		"endpoint --cluster hashkv":                  "kvctl partition verify",
		"snapshot save backup.db":                    "kvctl backup DIRECTORY",
		"operator raft list-peers":                   "kvctl status",
		"info":                                       "kvctl status",
		"kv get -recurse app/":                       "kvctl scan",
		"user add ann:secret":                        "kvctl user create",
		"get app/ --prefix":                          "kvctl scan --prefix",
		"kv put -cas -modify-index=3 k v":            "--if-version",
		"lock l sh -c true":                          "lock NAME -- sh",
		"get a z":                                    "kvctl scan --start",
		"del a z":                                    "--start and --end",
		"del app/ --prefix":                          "kvctl del --prefix PREFIX",
		"delete -recurse app/":                       "kvctl del --prefix PREFIX",
		"put k v --lease=1":                          "--ttl",
		"get k -w json":                              "-o json",
		"put k v -w json":                            "no -o flag",
		"--cacert ca.pem get k":                      "SSL_CERT_FILE",
		"--insecure-skip-tls-verify get k":           "SSL_CERT_FILE",
		"--command-timeout=5s get k":                 "--timeout",
		"status -http-addr=a:1":                      "-http-addr. Use --endpoints",
		"-http-addr a:1 status":                      "-http-addr. Use --endpoints",
		"get -token=secret k":                        "KVCTL_TOKEN",
		"import f --key id":                          "did you mean --key-column?",
	} {
		got := kvctlRun(t, "", strings.Fields(typed)...)
		if got.code != session.ExitUsage || !strings.Contains(got.stderr, want) || strings.Contains(got.stderr, "secret") {
			t.Errorf("kvctl %s: %+v, want %q", typed, got, want)
		}
	}
}

func TestEveryHintIsReachable(t *testing.T) {
	expect := func(advice string, args ...string) {
		if got := kvctlRun(t, "", args...); got.code != session.ExitUsage || !strings.Contains(got.stderr, advice) {
			t.Errorf("kvctl %q: %+v, want %q", args, got, advice)
		}
	}
	for _, row := range session.CommandHints {
		for name := range strings.SplitSeq(row.Names, ", ") {
			expect(row.Advice, strings.Fields(name)...)
		}
	}
	for _, row := range session.FlagHints {
		for name := range strings.SplitSeq(row.Names, ", ") {
			command, flag, scoped := strings.Cut(name, " ")
			if !scoped {
				command, flag = "get", name
			}
			expect(row.Advice, command, "--"+flag)
		}
	}
}

func TestEveryHintSuggestsValidCommandLines(t *testing.T) {
	for _, row := range slices.Concat(session.CommandHints, session.FlagHints) {
		for _, line := range strings.Split(row.Advice, "\n  kvctl ")[1:] {
			k := &kvctl{session.New(noEnv, loopback.DialContext, nil, io.Discard, io.Discard)}
			cmd, args, err := k.rootCommand().Find(strings.Fields(line))
			must(t, line, err)
			must(t, line, cmd.ParseFlags(args))
			must(t, line, cmd.ValidateArgs(cmd.Flags().Args()))
		}
	}
}

func TestHintsLeaveValidCommandLinesAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)), "ETCDCTL_ENDPOINTS="+freeAddr())
		for _, typed := range []string{"put member list", "--prefix lease scan", "run SADD members -recurse", "del --prefix kv", "user list"} {
			o.run(strings.Fields(typed)...)
		}
	})
}

func TestEndpointVariablesOfOtherToolsGetAHint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, variable := range []string{"ETCDCTL_ENDPOINTS", "CONSUL_HTTP_ADDR"} {
			env := map[string]string{variable: freeAddr()}
			got := kvctlRunWith(t, func(name string) string { return env[name] }, "", "get", "k")
			if !strings.Contains(got.stderr, variable+" is ignored: set KVCTL_ENDPOINTS") {
				t.Errorf("%s: %+v", variable, got)
			}
		}
	})
}
