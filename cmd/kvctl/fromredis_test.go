package main

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/rediscommand"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// suggestion returns the command line that kvctl suggests for a wrong one, or "".
func suggestion(t *testing.T, args ...string) string {
	t.Helper()
	got := kvctlRun(t, "", args...)
	if got.code != session.ExitUsage {
		t.Errorf("kvctl %q: %+v, want a usage error", args, got)
	}
	_, rest, _ := strings.Cut(got.stderr, "\n  kvctl ")
	line, _, _ := strings.Cut(rest, "\n")
	return line
}

func TestARedisCommandGetsASuggestionThatWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for typed, want := range map[string]string{
			"hset a b c":                     "run HSET a b c",
			"HgetAll a":                      "run HGETALL a",
			"--timeout 5s --db=1 hset a b c": "run --timeout 5s --db=1 HSET a b c",
			"lrange l 0 -1 --db 2 -o json":   "run --db 2 -o json LRANGE l 0 -1",
			"rpush l -- --db":                "run -- RPUSH l --db",
			"ping":                           "run PING",
			"publish news hello":             "run PUBLISH news hello",
			"SET k v":                        "set k v",
			"SET k v --ttl 1h":               "set --ttl 1h k v",
			"SET k v EX 10":                  "run SET k v EX 10",
			"set k v ex 10 --db 1":           "run --db 1 SET k v ex 10",
			"SET k -":                        "run SET k -",
			"DEL x y":                        "run DEL x y",
			"del x y":                        "run DEL x y",
			"del prefix x":                   "del --prefix x --dry-run",
			"EXPIRE k 10":                    "run EXPIRE k 10",
			"keys *":                         "scan",
			"--db 3 KEYS user:*":             "scan --db 3 --prefix user:",
			"keys u?er":                      "run KEYS 'u?er'",
			"SCAN 0":                         "scan",
			"scan 0 match user:* count 10":   "scan --prefix user:",
			"SCAN user:":                     "scan user:",
			"dbsize --db 1":                  "count --db 1",
			"--db 1 info memory":             "status",
			"cluster info":                   "status",
			"keys":                           "scan",
			"SCAN 0 TYPE zset":               "scan -o types",
			"help time":                      "run TIME",
			"CLUSTER NODES":                  "status",
		} {
			if got := suggestion(t, strings.Fields(typed)...); got != want {
				t.Errorf("kvctl %s suggests %q, want %q", typed, got, want)
			}
			o.run(strings.Fields(strings.ReplaceAll(want, "'", ""))...)
		}
	})
}

func TestAValidCommandLineIsNotTakenForRedis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		for _, typed := range []string{"--prefix keys scan", "scan 1 -ojson", "set hset ex", "del --prefix a --end b", "--db 1 del ping", "help get"} {
			o.run(strings.Fields(typed)...)
		}
	})
}

func TestASuggestionIsSafeToPaste(t *testing.T) {
	for want, args := range map[string][]string{
		`run HSET 'a b' '$(date)' $'\x1b[2J'`: {"hset", "a b", "$(date)", "\x1b[2J"},
		"run HSET ARGUMENT...":                {"hset", "a", "b", "c", "--ttl", "1s"},
		"run RPUSH ARGUMENT...":               {"rpush", "l", strings.Repeat("x", 5000)},
		"run ZADD ARGUMENT...":                {"help", "zadd"},
		"run SADD ARGUMENT...":                {"sadd", "--help"},
	} {
		if got := suggestion(t, args...); got != want {
			t.Errorf("kvctl %.50q suggests %q, want %q", args, got, want)
		}
	}
	for _, typed := range []string{"flushdb", "FLUSHALL", "auth secret", "set greeting hello world", "del a b --if-version 1.1"} {
		if got := suggestion(t, strings.Fields(typed)...); got != "" {
			t.Errorf("kvctl %s suggests %q", typed, got)
		}
	}
}

func TestNoRedisCommandIsUnknown(t *testing.T) {
	names := []string{"MULTI", "CONFIG", "ECHO", "SCRIPT"}
	for name := range rediscommand.All() {
		names = append(names, strings.ToUpper(name))
	}
	for _, name := range names {
		if got := kvctlRun(t, "", name, "a", "b", "c"); got.code != session.ExitUsage || strings.Contains(got.stderr, "unknown") {
			t.Errorf("kvctl %s: %+v", name, got)
		}
	}
}

func TestATypoSuggestsNothingDestructiveInDoubt(t *testing.T) {
	for _, typo := range []string{"zset", "jset", "sdel", "ldel", "dec", "det", "gel", "exp", "rn"} {
		got := kvctlRun(t, "", typo, "k").stderr
		for _, destructive := range []string{"set", "del", "expire", "node decommission"} {
			if strings.Contains(got, `"kvctl `+destructive+`"`) {
				t.Errorf("kvctl %s: %s", typo, got)
			}
		}
	}
}

func TestAFlagAfterARedisCommandDeletesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.run("set", "k", "kept")
		for _, typed := range []string{"run del k --dry-run", "run DEL --dry-run k", "run unlink --prefix k", "run DEL k --if-version=1.9"} {
			o.refused("nothing was deleted", strings.Fields(typed)...)
		}
		o.says("get k", "kept")

		o.says("run RPUSH q x --ttl 5s", "--ttl is sent as an argument")
		o.run("run", "--", "SET", "--dry-run", "a key with an odd name")
		if got := o.run("run", "--", "DEL", "--dry-run"); got != "1\n" {
			t.Errorf("after --, DEL prints %q", got)
		}
	})
}

func TestHabitsOfRedisGetANotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := operatorOf(t, kvtest.New(t, singleNode(1)))
		o.run("set", "k", "v", "--ttl", "1h")
		o.says("del k*", "KEY is not a pattern")
		o.refused("with its unit", "expire", "k", "100")
		o.refused("--endpoints", "-h", "127.0.0.1", "get", "k")
		o.says("-h get", "Usage")
	})
}
