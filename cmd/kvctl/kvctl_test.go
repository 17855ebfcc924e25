package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// TestMain runs the program instead of the tests if the binary is started under its name.
func TestMain(m *testing.M) {
	if os.Args[0] == "kvctl" {
		main()
	}
	goleak.VerifyTestMain(m)
}

// answering returns a node that always responds with an error.
func answering(t *testing.T, code api.Code) (addr string) {
	return serve(t, func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, api.Errorf(code, "the node says %s", code))
	})
}

func TestSetGetDel(t *testing.T) {
	values := map[string][]byte{}
	addr := serve(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderVersion, "1.1")
		switch r.Method {
		case http.MethodPut:
			values[r.URL.Path], _ = io.ReadAll(r.Body)
			w.WriteHeader(http.StatusNoContent)
		case http.MethodDelete:
			delete(values, r.URL.Path)
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Write(values[r.URL.Path])
		}
	})
	const binary = "\x00\xff line\n"
	for _, tc := range []struct {
		stdin string
		args  []string
		want  string
	}{
		{"", []string{"set", "k", "a value"}, ""},
		{"", []string{"get", "k"}, "a value"},
		{binary, []string{"set", "k", "-"}, ""},
		{"", []string{"get", "k"}, binary},
		{"", []string{"set", "k", ""}, ""},
		{"", []string{"get", "k"}, ""},
		{"", []string{"set", "--", "-k", "-5"}, ""},
		{"", []string{"get", "--", "-k"}, "-5"},
		{"", []string{"del", "k"}, ""},
		{"", []string{"del", "k"}, ""},
	} {
		got := kvctlRun(t, tc.stdin, append([]string{"--endpoints", addr}, tc.args...)...)
		if want := (result{exitOK, tc.want, ""}); got != want {
			t.Errorf("%q: %+v, want %+v", tc.args, got, want)
		}
	}
}

func TestExitCodes(t *testing.T) {
	// Each row starts its node in its own bubble.
	type node func(*testing.T) (addr string)
	at := func(addr string) node { return func(*testing.T) string { return addr } }
	serving := func(h http.HandlerFunc) node { return func(t *testing.T) string { return serve(t, h) } }
	refusing := func(code api.Code) node { return func(t *testing.T) string { return answering(t, code) } }
	deadAddr := freeAddr()
	dead := at(deadAddr)
	cut := serving(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	tooLong := strings.Repeat("x", api.MaxKeyBytes+1)
	for _, tc := range []struct {
		name   string
		node   node
		args   []string
		want   int
		stderr string
	}{
		{"absent", refusing(api.CodeNotFound), []string{"get", "k"}, exitNotFound, `"k"`},
		{"condition", refusing(api.CodeConditionFailed), []string{"set", "k", "v"}, exitNotFound, "condition"},
		{"down", dead, []string{"set", "k", "v"}, exitUnavailable, deadAddr},
		{"unavailable", refusing(api.CodeUnavailable), []string{"del", "k"}, exitUnavailable, "says unavailable"},
		{"unavailable for a read", refusing(api.CodeOutcomeUnknown), []string{"get", "k"}, exitUnavailable, ""},
		{"no status", dead, []string{"cluster", "status"}, exitUnavailable, ""},
		{"no nodes", dead, []string{"node", "ls"}, exitUnavailable, "kvctl: no node could answer in time: " + deadAddr},
		{"no cluster to wait for", dead, []string{"cluster", "wait"}, exitUnhealthy, deadAddr},
		{"unauthenticated", refusing(api.CodeUnauthenticated), []string{"get", "k"}, exitAuthentication, "Use kvctl login"},
		{"forbidden", refusing(api.CodeForbidden), []string{"set", "k", "v"}, exitAuthentication, ""},
		{"unknown", refusing(api.CodeOutcomeUnknown), []string{"set", "k", "v"}, exitOutcomeUnknown, ""},
		{"no answer", cut, []string{"del", "k"}, exitOutcomeUnknown, "unknown"},
		{"refused", refusing(api.CodeBadRequest), []string{"get", "k"}, exitUsage, ""},
		{"not a node", serving(http.NotFound), []string{"get", "k"}, exitError, "404"},
		{"empty key", dead, []string{"set", "", "v"}, exitUsage, "key is empty"},
		{"long key", dead, []string{"get", tooLong}, exitUsage, "4096"},
		{"long value", dead, []string{"set", "k", strings.Repeat("x", api.MaxValueBytes+1)}, exitUsage, "value has more than 1048575 bytes"},
		{"no command", dead, nil, exitUsage, "set"},
		{"unknown command", dead, []string{"frobnicate"}, exitUsage, "frobnicate"},
		{"no subcommand", dead, []string{"cluster"}, exitUsage, "status"},
		{"unknown flag", dead, []string{"get", "--frob", "k"}, exitUsage, "frob"},
		{"no key", dead, []string{"get"}, exitUsage, "KEY is missing"},
		{"no value", dead, []string{"set", "k"}, exitUsage, "VALUE is missing"},
		{"too many", dead, []string{"set", "k", "a", "value"}, exitUsage, "value"},
		{"too many for none", dead, []string{"logout", "now"}, exitUsage, `unexpected argument "now"`},
		{"too many prefixes", dead, []string{"scan", "a", "b"}, exitUsage, `unexpected argument "b"`},
		{"nothing to run", dead, []string{"lock", "name"}, exitUsage, "COMMAND is missing"},
		{"output", dead, []string{"cluster", "status", "--output", "xml"}, exitUsage, "json"},
		{"output of a list", dead, []string{"node", "ls", "--output", "xml"}, exitUsage, `--output is "xml": use table or json`},
		{"endpoint", at("http://x"), []string{"get", "k"}, exitUsage, "host:port"},
		{"endpoint for an operator", at("http://x"), []string{"node", "ls"}, exitUsage, "host:port"},
		{"timeout", dead, []string{"--timeout", "0s", "get", "k"}, exitUsage, "--timeout"},
		{"duration", dead, []string{"--timeout", "soon", "get", "k"}, exitUsage, `--timeout is "soon": use a duration`},
		{"slow backup", dead, []string{"backup", "dir", "--rate", "1KiB"}, exitUsage, "use 64KiB or more"},
		{"key to be deleted", dead, []string{"del", ""}, exitUsage, "key is empty"},
		{"help on nothing", dead, []string{"help", "nosuch"}, exitUsage, `unknown command "nosuch"`},
		{"help on less", dead, []string{"help", "cluster", "nosuch"}, exitUsage, `unknown command "nosuch"`},
		{"help on more", dead, []string{"help", "get", "k"}, exitUsage, `unexpected argument "k"`},
	} {
		runInBubble(t, tc.name, func(t *testing.T) {
			got := kvctlRun(t, "", append([]string{"--endpoints", tc.node(t), "--timeout", "2s"}, tc.args...)...)
			if got.code != tc.want || !strings.Contains(got.stderr, tc.stderr) {
				t.Errorf("exit code %d, want %d; stderr: %s", got.code, tc.want, got.stderr)
			}
			if got.stdout != "" || got.stderr == "" {
				t.Errorf("errors go to stderr alone: %+v", got)
			}
		})
	}
}

func TestLoginWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := kvctlRun(t, ".token", "--endpoints", freeAddr(), "--timeout", "200ms", "login")
		if got.code != exitUnavailable || !strings.Contains(got.stderr, "no node could answer") {
			t.Errorf("%+v", got)
		}
	})
}

// The hint about "--" is shown only where it helps.
func TestHintAtDashes(t *testing.T) {
	for _, tc := range []struct {
		args []string
		want bool
	}{
		{[]string{"set", "k", "-5"}, true},
		{[]string{"get", "--frob"}, true},
		{[]string{"get", "--timeout", "soon", "k"}, false},
		{[]string{"get", "k", "--timeout"}, false},
		{[]string{"get"}, false},
	} {
		got := kvctlRun(t, "", tc.args...)
		if hinted := strings.Contains(got.stderr, `"--"`); got.code != exitUsage || hinted != tc.want {
			t.Errorf("%q: %+v", tc.args, got)
		}
	}
}

func TestHelp(t *testing.T) {
	for _, tc := range []struct {
		args []string
		want string
	}{
		{[]string{"help"}, "Exit codes"},
		{[]string{"help", "set"}, "set KEY VALUE"},
		{[]string{"help", "cluster", "status"}, "--output"},
	} {
		if got := kvctlRun(t, "", tc.args...); got.code != exitOK || !strings.Contains(got.stdout, tc.want) || got.stderr != "" {
			t.Errorf("%q: %+v", tc.args, got)
		}
	}
}

func TestOversizedStandardInput(t *testing.T) {
	got := kvctlRun(t, strings.Repeat("x", api.MaxValueBytes+100), "set", "k", "-")
	if got.code != exitUsage || !strings.Contains(got.stderr, "value has more than 1048575 bytes") {
		t.Errorf("%+v", got)
	}
}

func TestInterrupted(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	release := make(chan struct{})
	addr := serve(t, func(http.ResponseWriter, *http.Request) { interrupt(); <-release })
	defer close(release)
	var stderr strings.Builder
	if got := run(ctx, []string{"--endpoints", addr, "set", "k", "v"}, noEnv, loopback.DialContext, nil, io.Discard, &stderr); got != exitInterrupted {
		t.Errorf("exit code %d: %s", got, &stderr)
	}
	if !strings.Contains(stderr.String(), "unknown") {
		t.Errorf("the error does not say that the write may have been executed: %s", &stderr)
	}
}

// Ctrl-C ends a command that waits for standard input. The command has sent no
// request yet.
func TestInterruptedWhileReading(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	stdin, typing := io.Pipe()
	defer func() { _ = stdin.Close() }()
	addr := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a node got a request") })
	var stderr strings.Builder
	code := make(chan int)
	go func() {
		code <- run(ctx, []string{"--endpoints", addr, "--timeout", "1ns", "set", "k", "-"}, noEnv, loopback.DialContext, stdin, io.Discard, &stderr)
	}()
	if _, err := typing.Write([]byte("begun")); err != nil {
		t.Fatal(err)
	}
	interrupt()
	if got := <-code; got != exitInterrupted {
		t.Errorf("exit code %d: %s", got, &stderr)
	}
	if !strings.Contains(stderr.String(), "standard input") || strings.Contains(stderr.String(), "node") {
		t.Errorf("stderr: %s", &stderr)
	}
}

func TestEndpointsFromEnvironment(t *testing.T) {
	env := map[string]string{"KVCTL_ENDPOINTS": answering(t, api.CodeNotFound) + "," + answering(t, api.CodeNotFound)}
	getenv := func(name string) string { return env[name] }
	if got := kvctlRunWith(t, getenv, "", "get", "k"); got.code != exitNotFound {
		t.Errorf("%+v", got)
	}
}

func TestVersion(t *testing.T) {
	if got := kvctlRun(t, "", "--version"); got.code != exitOK || !strings.HasPrefix(got.stdout, "kvctl ") {
		t.Errorf("%+v", got)
	}
}

// fakeCluster serves a cluster of three nodes and two partitions.
func fakeCluster(t *testing.T, leader, deadNode, inSync, blocked string) (addr string) {
	alive := func(id string) bool { return id != deadNode }
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cluster" {
			var nodes []map[string]any
			for _, id := range []string{"node-3", "node-1", "node-2"} {
				nodes = append(nodes, map[string]any{"id": id, "raft_id": id + "/1", "ip": "10.0.0.1:8080", "protocol": 1, "alive": alive(id)})
			}
			json.NewEncoder(w).Encode(map[string]any{
				"cluster_name": "shop", "cluster_uuid": "1234", "protocol": 1, "version": 7, "leader": leader, "nodes": nodes,
				"config": map[string]any{"partition_count": 2, "replication_factor": 3, "min_in_sync": 2},
			})
			return
		}
		if r.URL.Path == "/consensus/stats" {
			_, _ = io.WriteString(w, `{"servers":[{"id":"node-1/1","voter":true},{"id":"node-2/1","voter":true},{"id":"node-3/1","voter":true}]}`)
			return
		}
		if r.URL.Path == "/health/detailed" {
			_, _ = io.WriteString(w, `{"holds_lease":true}`)
			return
		}
		if r.URL.Path == api.PathPartitionStates {
			io.WriteString(w, `{"partitions":[{"partition":"partition-0","primary":"node-1"},{"partition":"partition-1","blocked":"`+blocked+`"}]}`)
			return
		}
		io.WriteString(w, `{"version":7,"partitions":[
			{"id":"partition-0","primary":"node-1","members":[{"node":"node-1"},{"node":"node-2"},{"node":"node-3"}],
			 "in_sync":[{"node":"node-1"},{"node":"node-2"},{"node":"node-3"}]},
			{"id":"partition-1","primary":"node-2","members":[{"node":"node-1"},{"node":"node-2"},{"node":"node-3"}],
			 "in_sync":`+inSync+`}]}`)
	})
}

func TestStatus(t *testing.T) {
	const full = `[{"node":"node-2"},{"node":"node-1"},{"node":"node-3"}]`
	for _, tc := range []struct {
		name                   string
		leader, dead, inSync   string
		want                   int
		summary, stderr, table string
		blocked                string
	}{
		{"healthy", "node-1", "", full, exitOK, "2 healthy, 0 under-replicated, 0 unavailable", "", "status.golden", ""},
		{"under-replicated", "node-1", "", `[{"node":"node-2"},{"node":"node-1"}]`, exitUnhealthy, "1 healthy, 1 under-replicated, 0 unavailable", "only 2 in-sync copies", "", ""},
		{"below min-in-sync", "node-1", "", `[{"node":"node-2"}]`, exitUnhealthy, "1 unavailable", "partition-1", "", ""},
		{"dead node", "node-1", "node-3", full, exitUnhealthy, "2 under-replicated", "node-3", "", ""},
		{"dead primary", "node-1", "node-2", full, exitUnhealthy, "1 unavailable", "node-2", "", ""},
		{"no leader", "", "", full, exitUnhealthy, "2 unknown", "leader", "leaderless.golden", ""},
		{"no leader and a dead node", "", "node-3", full, exitUnhealthy, "this is the last known state", "leader", "", ""},
		{"blocked", "node-1", "", full, exitUnhealthy, "partition-1 accepts no writes: node-3 does not follow", "node-3 does not follow", "", "node-3 does not follow"},
	} {
		runInBubble(t, tc.name, func(t *testing.T) {
			addr := fakeCluster(t, tc.leader, tc.dead, tc.inSync, tc.blocked)
			got := kvctlRun(t, "", "--endpoints", addr, "cluster", "status")
			if waited := kvctlRun(t, "", "--endpoints", addr, "--timeout", "300ms", "cluster", "wait"); waited.code != got.code {
				t.Errorf("cluster wait ends with %+v, cluster status with %+v", waited, got)
			}
			if got.code != tc.want || !strings.Contains(got.stdout, tc.summary) || !strings.Contains(got.stderr, tc.stderr) {
				t.Errorf("want exit code %d, got %+v", tc.want, got)
			}
			if tc.table != "" {
				want, err := os.ReadFile(filepath.Join("testdata", tc.table))
				if err != nil {
					t.Fatal(err)
				}
				if got.stdout != string(want) {
					t.Errorf("got:\n%s\nwant:\n%s", got.stdout, want)
				}
			}
			var parsed struct {
				Warning    string
				Nodes      []struct{ ID string }
				Partitions []struct{ Health string }
			}
			inJSON := kvctlRun(t, "", "--endpoints", addr, "cluster", "status", "--output", "json")
			if err := json.Unmarshal([]byte(inJSON.stdout), &parsed); err != nil || inJSON.code != tc.want {
				t.Fatalf("%v: %+v", err, inJSON)
			}
			if len(parsed.Nodes) != 3 || len(parsed.Partitions) != 2 || parsed.Partitions[0].Health == "" {
				t.Errorf("%+v", parsed)
			}
			led := tc.leader != ""
			if (parsed.Warning == "") != led || (parsed.Partitions[0].Health != "unknown") != led {
				t.Errorf("leader %q: %+v", tc.leader, parsed)
			}
		})
	}
}

func TestIncompleteUpgrade(t *testing.T) {
	node := func(id string, protocol int, alive bool) client.Node {
		return client.Node{ID: id, Protocol: protocol, Alive: alive}
	}
	for _, tc := range []struct {
		nodes []client.Node
		want  string
	}{
		{[]client.Node{node("a", 1, true), node("b", 1, false)}, ""},
		{[]client.Node{node("a", 2, true), node("b", 1, true), node("c", 2, false)}, "b, c must run the new version"},
	} {
		var out strings.Builder
		if err := printTable(&out, &client.Status{Leader: "a", Protocol: 1, Nodes: tc.nodes}); err != nil {
			t.Fatal(err)
		}
		if got := out.String(); strings.Contains(got, "upgrade") != (tc.want != "") || !strings.Contains(got, tc.want) {
			t.Errorf("%+v: %s", tc.nodes, got)
		}
	}
}
