package main

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// commandLines returns a valid command line for each command that needs a node. A new command
// is included by itself, and needs an entry here only if it has arguments.
func commandLines(t *testing.T) (lines [][]string) {
	saved := t.TempDir()
	if got := kvctlRun(t, "", "--endpoints", serve(t, containers(t)), "backup", saved); got.code != session.ExitOK {
		t.Fatalf("%+v", got)
	}
	local := []string{"backup verify", "logout", "version", "token create", "token console"}
	arguments := map[string][]string{
		"set": {"k", "v"}, "get": {"k"}, "del": {"k"}, "incr": {"k"}, "append": {"k", "v"}, "expire": {"k", "1h"}, "mget": {"k"}, "locate": {"k"},
		"run": {"LPOP", "k"}, "lock": {"l", "true"}, "backup": {t.TempDir()}, "restore": {saved}, "import": {"-"}, "cluster set": {"--replication-factor=1", "--yes"},
		"node describe": {"n2"}, "node drain": {"n2"}, "node undrain": {"n2"}, "node decommission": {"n2"}, "node remove": {"n2"}, "node weight": {"n2", "2"},
		"partition describe": {"partition-0"}, "partition move": {"partition-0", "--primary", "n2"}, "partition verify": {"--all"},
		"user create": {"app"}, "user rotate": {"app"}, "user delete": {"app"}, "quarantine dismiss": {"--all", "--yes"},
		"debug bundle": {t.TempDir() + "/bundle.zip"}, "disconnect": {"192.0.2.1"}, "migration ack": {"partition-0", "n2"},
	}
	for todo := (&kvctl{&session.Session{Getenv: noEnv}}).rootCommand().Commands(); len(todo) > 0; todo = append(todo[1:], todo[0].Commands()...) {
		if name := strings.TrimPrefix(todo[0].CommandPath(), "kvctl "); todo[0].RunE != nil && !slices.Contains(local, name) {
			lines = append(lines, append(strings.Fields(name), arguments[name]...))
		}
	}
	return lines
}

// runAll runs all commands at once, and passes each result to check. Without a token, it leaves
// out the commands that need one.
func runAll(t *testing.T, token string, flags []string, check func(command string, got result)) {
	env := map[string]string{connect.TokenVar: token, "HOME": t.TempDir()}
	stdin := map[string]string{"batch": `{"commands":[{"op":"get","key":"k"}]}`, "login": token, "import": `{"key":"k","value":"v"}`}
	var running sync.WaitGroup
	for _, line := range commandLines(t) {
		if token != "" || line[0] != "login" && line[0] != "authority" {
			running.Go(func() {
				check(strings.Join(line, " "), kvctlRunWith(t, func(name string) string { return env[name] }, stdin[line[0]], slices.Concat(flags, line)...))
			})
		}
	}
	running.Wait()
}

const twoBlocked = `{"partitions":[{"partition":"partition-0","blocked":"no room"},{"partition":"partition-1","blocked":"no room"}]}`

func TestEveryCommandNeedsOnlyOneEndpoint(t *testing.T) {
	endpoints := freeAddr() + "," + serve(t, containers(t)) + "," + freeAddr()
	runAll(t, "", []string{"--endpoints", endpoints, "--timeout", "1m"}, func(command string, got result) {
		if endedByNode := strings.Contains(got.stderr, api.ErrHistoryGone.Message); got.code != session.ExitOK && !endedByNode {
			t.Errorf("%s: %+v", command, got)
		}
	})
}

func TestEveryCommandFailsWithTheFix(t *testing.T) {
	// Which advice applies depends on timeouts, which may end an attempt to connect.
	const unreachable = "(No node listens|Check that the nodes) at "
	dead := freeAddr() + "," + freeAddr()
	for _, tc := range []struct {
		name string
		// answer is the error of the first endpoint, if a node listens there.
		answer         api.Code
		token, timeout string
		code           int
		fix            string
	}{
		{"no node", "", "a.b", "5s", session.ExitUnavailable, unreachable + "ENDPOINTS"},
		{"no partition serves", api.CodeUnavailable, "", "5s", session.ExitUnavailable, unreachable + "ENDPOINTS"},
		{"no token", api.CodeUnauthenticated, "", "1h", session.ExitAuthentication, "Use kvctl login"},
		{"token of another cluster", api.CodeUnavailable, "a.b", "1h", session.ExitAuthentication, "KVCTL_TOKEN is set"},
	} {
		runInBubble(t, tc.name, func(t *testing.T) {
			endpoints := dead
			if tc.answer != "" {
				endpoints = answering(t, tc.answer) + "," + dead
			}
			fix := regexp.MustCompile(strings.ReplaceAll(tc.fix, "ENDPOINTS", strings.ReplaceAll(endpoints, ",", ", ")))
			runAll(t, tc.token, []string{"--endpoints", endpoints, "--timeout", tc.timeout}, func(command string, got result) {
				codes := []int{tc.code}
				if tc.code == session.ExitUnavailable { // cluster wait has its own code, and the timeout may cut a write off
					codes = append(codes, session.ExitUnhealthy, session.ExitOutcomeUnknown)
				}
				if !slices.Contains(codes, got.code) || !fix.MatchString(got.stderr) {
					t.Errorf("%s: %+v", command, got)
				}
			})
		})
	}
}

func TestAnAbsentNodeIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addr := freeAddr()
		got := kvctlRun(t, "", "--endpoints", addr, "--timeout", "2s", "set", "k", "v")
		if !strings.Contains(got.stderr, "No node listens at "+addr) || !strings.Contains(got.stderr, "refused") {
			t.Errorf("%+v", got)
		}
	})
}

func TestANodeThatHangsIsNotCalledAbsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := listen(t) // it accepts nothing
		got := kvctlRun(t, "", "--endpoints", hangs.Addr().String()+","+freeAddr(), "--timeout", "1900ms", "set", "k", "v")
		if !strings.Contains(got.stderr, "Check that the nodes") {
			t.Errorf("%+v", got)
		}
	})
}

func TestLongCommandsFailWhenTheNodesVanish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running sync.WaitGroup
		for lastPath, args := range map[string][]string{
			api.Verify: {"partition", "verify", "--all"}, kvwire.PathScan: {"backup", t.TempDir()},
			"/decommission": {"node", "decommission", "n2"}, kvwire.PathMigrations: {"migration", "watch"},
		} {
			var gone atomic.Bool
			healthy := containers(t)
			addr := serve(t, func(w http.ResponseWriter, r *http.Request) {
				if gone.Load() || strings.HasSuffix(r.URL.Path, lastPath) {
					gone.Store(true)
					panic(http.ErrAbortHandler)
				}
				healthy(w, r)
			})
			running.Go(func() {
				got := kvctlRun(t, "", append(args, "--endpoints", addr, "--timeout", "2s")...)
				if got.code != session.ExitUnavailable || !strings.Contains(got.stderr, "Check that the nodes at "+addr) {
					t.Errorf("%s: %+v", args, got)
				}
			})
		}
		running.Wait()
	})
}

func TestCommandsSayWhatTheyWaitFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun atomic.Bool
		addr := containersBut(t, map[string]http.HandlerFunc{
			kvwire.PathPartitionStates: reply(twoBlocked),
			kvwire.PathLocks:           func(w http.ResponseWriter, _ *http.Request) { refuse(w, api.ErrConditionFailed) },
			"/moves":                   reply(`{"moves":[{}]}`),
			kvwire.PathWatch: func(w http.ResponseWriter, r *http.Request) {
				lost := r.URL.Query().Get(kvwire.QueryPrefix) == "lost"
				if lost && begun.Swap(true) {
					panic(http.ErrAbortHandler)
				}
				io.WriteString(w, "data: {\"number\":1}\n\n")
				if w.(http.Flusher).Flush(); !lost {
					<-r.Context().Done()
				}
			},
		})
		ctx, interrupt := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer interrupt()
		expected := map[string]*transcript{}
		for line, notice := range map[string]string{
			"lock l true":               `waiting until the lock "l" is free`,
			"cluster wait --timeout 1h": "partition-0 accepts no writes: no room",
			"migration watch":           "waiting for pending moves to finish",
			"watch lost":                "the watch is waiting for the cluster at " + addr + ": EOF",
			"watch --timeout 4s":        "partition-0 is unavailable: no room",
		} {
			stderr := new(transcript)
			expected[notice] = stderr
			running.Go(func() {
				run(ctx, append(strings.Fields(line), "--endpoints", addr), noEnv, loopback.DialContext, nil, io.Discard, stderr)
			})
		}
		for notice, stderr := range expected {
			await.True(t, notice, func() bool { return strings.Contains(stderr.String(), notice) })
		}
	})
}
