package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

// TestMain runs the program instead of the tests if the binary is started under its name.
func TestMain(m *testing.M) {
	if os.Args[0] == "kvnode" {
		go crashOnRequest()
		main()
	}
	goleak.VerifyTestMain(m)
}

// with returns a copy of e with some variables changed.
func (e environment) with(pairs ...string) environment {
	changed := maps.Clone(e)
	for i := 0; i < len(pairs); i += 2 {
		changed[pairs[i]] = pairs[i+1]
	}
	return changed
}

// valid returns the environment of a node that creates a new cluster.
func valid(t *testing.T) environment {
	t.Helper()
	return environment{
		"NODE_ID": "node-1", "BOOTSTRAP": "true", "REPLICATION_FACTOR": "1", "PARTITION_COUNT": "2",
		"HTTP_ADDR": freeport.Addr(t), "RAFT_ADDR": freeport.Addr(t), "DATA_DIR": filepath.Join(t.TempDir(), "data"),
		"COMPANION": "false", // the test binary cannot run as one
	}
}

// output is written by the node's goroutines and read by the test.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// lastLine returns the last line that the program printed before it exited.
func (o *output) lastLine() string {
	lines := strings.Split(strings.TrimSpace(o.String()), "\n")
	return lines[len(lines)-1]
}

// wantRefusal checks that the node does not start. It must exit with the code,
// and its last line must contain all the words. kvnode config must refuse in the
// same way, unless the reason is a port or a directory in use.
func wantRefusal(t *testing.T, env environment, args []string, code int, words ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var stdout, stderr output
	got := run(ctx, args, env, &stdout, &stderr)
	if ctx.Err() != nil {
		t.Fatalf("the node has started:\n%s", stderr.String())
	}
	if got != code {
		t.Errorf("exit code %d, want %d: %s", got, code, stderr.String())
	}
	line := stderr.lastLine()
	if !strings.HasPrefix(line, "kvnode: ") {
		t.Errorf("the last line is not the program's: %s", stderr.String())
	}
	for _, word := range words {
		if !strings.Contains(line, word) {
			t.Errorf("the last line does not mention %q: %s", word, line)
		}
	}
	if stdout.String() != "" {
		t.Errorf("on stdout: %s", stdout.String())
	}
	if strings.Contains(line, "in use") {
		code, words = exitOK, nil
	}
	var said output
	got = run(ctx, append([]string{"config"}, args...), env, io.Discard, &said)
	if got != code || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(said.lastLine(), word) }) {
		t.Errorf("kvnode config: exit code %d, want %d and %q: %s", got, code, words, &said)
	}
}

// Each error names the setting and the fix, and the node leaves no data on the
// disk.
func TestBadConfiguration(t *testing.T) {
	for _, tc := range []struct {
		name  string
		env   []string
		args  []string
		words []string
	}{
		{"no NODE_ID", []string{"NODE_ID", ""}, nil, []string{"NODE_ID is missing", "set it"}},
		{"bad NODE_ID", []string{"NODE_ID", "a/b"}, nil, []string{"NODE_ID", `"a/b"`, "letters"}},
		{"RF 0", []string{"REPLICATION_FACTOR", "0"}, nil, []string{"REPLICATION_FACTOR", "use 1 or more"}},
		{"RF below 0 by flag", nil, []string{"--replication-factor=-1"}, []string{"REPLICATION_FACTOR", "use 1 or more"}},
		{"RF too large", []string{"REPLICATION_FACTOR", "17"}, nil, []string{"REPLICATION_FACTOR", "1 to 16"}},
		{"RF no number", []string{"REPLICATION_FACTOR", "three"}, nil, []string{"REPLICATION_FACTOR", `"three"`}},
		{"no partitions", []string{"PARTITION_COUNT", "0"}, nil, []string{"PARTITION_COUNT", "use 1 or more"}},
		{"too many partitions", []string{"PARTITION_COUNT", "16385"}, nil, []string{"PARTITION_COUNT", "16384"}},
		{"no partitions for a new cluster", []string{"BOOTSTRAP_PARTITION_COUNT", "0"}, nil, []string{"BOOTSTRAP_PARTITION_COUNT", "use 1 or more"}},
		{"too many for a new cluster", []string{"BOOTSTRAP_PARTITION_COUNT", "16385"}, nil, []string{"BOOTSTRAP_PARTITION_COUNT", "16384"}},
		{"no lease", []string{"LEASE_DURATION", "0"}, nil, []string{"LEASE_DURATION", "100ms to 1m"}},
		{"short lease", []string{"LEASE_DURATION", "99ms"}, nil, []string{"LEASE_DURATION", "100ms to 1m"}},
		{"long lease", []string{"LEASE_DURATION", "2m"}, nil, []string{"LEASE_DURATION", "100ms to 1m"}},
		{"lease without a unit", []string{"LEASE_DURATION", "3"}, nil, []string{"LEASE_DURATION", `"3"`}},
		{"partitions no number", []string{"PARTITION_COUNT", "1e3"}, nil, []string{"PARTITION_COUNT", `"1e3"`, "use a whole number"}},
		{"MIN_IN_SYNC above RF", []string{"MIN_IN_SYNC", "4"}, nil, []string{"MIN_IN_SYNC", "use 1 to"}},
		{"too slow a rate of copies", []string{"MIGRATION_BYTES_PER_SECOND", "1"}, nil, []string{"MIGRATION_BYTES_PER_SECOND", "use 65536"}},
		{"no copies", []string{"MIGRATION_COPIES", "0"}, nil, []string{"MIGRATION_COPIES", "use 1"}},
		{"no cleanup", []string{"CLEANUP_KEYS_PER_SECOND", "0"}, nil, []string{"CLEANUP_KEYS_PER_SECOND", "use 1 or more"}},
		{"MIN_IN_SYNC beyond int", []string{"MIN_IN_SYNC", "99999999999999999999"}, nil, []string{"MIN_IN_SYNC", "99999999999999999999"}},
		{"BOOTSTRAP no boolean", []string{"BOOTSTRAP", "perhaps"}, nil, []string{"BOOTSTRAP", `"perhaps"`, "use true or false"}},
		{"unknown level", []string{"LOG_LEVEL", "loud"}, nil, []string{"LOG_LEVEL", `"loud"`, "use debug, info, warn or error"}},
		{"no duration", []string{"SLOW_REQUEST", "5"}, nil, []string{"SLOW_REQUEST", `"5"`, "like 1s"}},
		{"budget without a unit", []string{"MEMORY_BUDGET", "512"}, nil, []string{"MEMORY_BUDGET", "512 bytes", "128MiB or more"}},
		{"budget beyond the machine", []string{"MEMORY_BUDGET", "1000000GiB"}, nil, []string{"MEMORY_BUDGET", "lower it"}},
		{"no re-replication delay", []string{"RE_REPLICATION_DELAY", "0"}, nil, []string{"RE_REPLICATION_DELAY", "0s", "positive"}},
		{"negative duration", []string{"SLOW_REQUEST", "-5s"}, nil, []string{"SLOW_REQUEST", "-5s", "use 0"}},
		{"number by flag", nil, []string{"--weight=heavy"}, []string{"WEIGHT", `"heavy"`, "use a whole number"}},
		{"HTTP_ADDR", []string{"HTTP_ADDR", "8080"}, nil, []string{"HTTP_ADDR", `"8080"`, "host:port"}},
		{"RAFT_ADDR", []string{"RAFT_ADDR", "nonsense"}, nil, []string{"RAFT_ADDR", `"nonsense"`, "host:port"}},
		{"RAFT_ADDR by flag", nil, []string{"--raft-addr", "127.0.0.1:http-x"}, []string{"RAFT_ADDR"}},
		{"JOIN_ADDR", []string{"JOIN_ADDR", "nowhere"}, nil, []string{"JOIN_ADDR", `"nowhere"`, "host:port"}},
		{"exposed without a token", []string{"HTTP_ADDR", "0.0.0.0:8080", "BOOTSTRAP", "false", "JOIN_ADDR", freeport.Addr(t)}, nil, []string{"JOIN_TOKEN is missing", "join-token"}},
		{"short token", []string{"JOIN_TOKEN", "short"}, nil, []string{"JOIN_TOKEN", "at least 16"}},
		{"insecure with a token", []string{"JOIN_TOKEN", "a token that is long enough", "INSECURE", "true"}, nil, []string{"INSECURE", "leave one of them out"}},
		{"missing certificate", []string{"TLS_CERT_FILE", "/none.pem"}, nil, []string{"TLS_CERT_FILE", "no such file"}},
		{"RESP_ADDR", []string{"RESP_ADDR", "6379"}, nil, []string{"RESP_ADDR", `"6379"`, "host:port"}},
		{"RESP_ADDR without a port", []string{"RESP_ADDR", "127.0.0.1:0"}, nil, []string{"RESP_ADDR", "port"}},
		{"PPROF_ADDR", []string{"PPROF_ADDR", "6060"}, nil, []string{"PPROF_ADDR", `"6060"`, "host:port"}},
		{"open PPROF_ADDR", []string{"PPROF_ADDR", "0.0.0.0:6060", "INSECURE", "true"}, nil, []string{"PPROF_ADDR", "must stay on this machine"}},
		{"wildcard without a name", []string{"RAFT_ADDR", "0.0.0.0:9001", "INSECURE", "true"}, nil, []string{"ADVERTISE_ADDR"}},
		{"ambiguous number", []string{"WEIGHT", "1,000"}, nil, []string{"WEIGHT", "ambiguous", "1000"}},
		{"boolean after a blank", nil, []string{"--bootstrap", "no"}, []string{"--bootstrap=no"}},
		{"scheme that promises TLS", []string{"HTTP_ADDR", "https://127.0.0.1:8080"}, nil, []string{"HTTP_ADDR", "ANONYMOUS=false"}},
		{"one port twice", []string{"RESP_ADDR", ":6379", "PPROF_ADDR", "localhost:6379"}, nil, []string{"RESP_ADDR", "PPROF_ADDR", "its own port"}},
		{"port of PPROF_ADDR", []string{"PPROF_ADDR", ":99999"}, nil, []string{"PPROF_ADDR", "65535"}},
		{"unknown flag", nil, []string{"--frobnicate"}, []string{"frobnicate"}},
		{"neither BOOTSTRAP nor JOIN_ADDR nor data", []string{"BOOTSTRAP", ""}, nil, []string{"set BOOTSTRAP", "JOIN_ADDR", "DATA_DIR"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			wantRefusal(t, valid(t).with(tc.env...), tc.args, exitUsage, tc.words...)
		})
	}
}

func TestUnexpectedArgument(t *testing.T) {
	wantRefusal(t, valid(t), []string{"start"}, exitUsage, "start")
}

func TestFlagBeatsEnvironment(t *testing.T) {
	env := valid(t).with("REPLICATION_FACTOR", "three", "NODE_ID", "a/b")
	wantRefusal(t, env, []string{"--replication-factor=1"}, exitUsage, "NODE_ID", `"a/b"`)
	wantRefusal(t, env, []string{"--replication-factor=1", "--node-id", "c/d"}, exitUsage, "NODE_ID", `"c/d"`)
	wantRefusal(t, env, []string{"--replication-factor=0", "--node-id=x"}, exitUsage, "REPLICATION_FACTOR", "0")
}

// The address may be free later, for example when the network is up after a reboot. So the
// exit code must allow a restart of the service.
func TestAddressNotAvailable(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	t.Run("HTTP_ADDR", func(t *testing.T) {
		wantRefusal(t, valid(t).with("HTTP_ADDR", taken.Addr().String()), nil, exitError, "HTTP_ADDR", taken.Addr().String(), "choose another port")
	})
	t.Run("RESP_ADDR", func(t *testing.T) {
		wantRefusal(t, valid(t).with("RESP_ADDR", taken.Addr().String()), nil, exitError, "RESP_ADDR", taken.Addr().String(), "choose another port")
	})
	t.Run("PPROF_ADDR", func(t *testing.T) {
		wantRefusal(t, valid(t).with("PPROF_ADDR", taken.Addr().String()), nil, exitError, "PPROF_ADDR", taken.Addr().String(), "choose another port")
	})
	t.Run("RAFT_ADDR", func(t *testing.T) {
		wantRefusal(t, valid(t).with("RAFT_ADDR", taken.Addr().String()), nil, exitError, "RAFT_ADDR", taken.Addr().String(), "free port")
	})
	t.Run("address of another machine", func(t *testing.T) {
		wantRefusal(t, valid(t).with("HTTP_ADDR", "192.0.2.1:8080", "INSECURE", "true"), nil, exitError, "HTTP_ADDR", "use an address of this machine")
	})
}

// start runs a node until stop is called, and returns what it logs. stop returns its exit code.
func start(t *testing.T, env environment) (log *output, stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	stdout, stderr := new(output), new(output)
	code := make(chan int, 1)
	go func() { code <- run(ctx, nil, env, stdout, stderr) }()
	t.Cleanup(cancel)
	await.NoError(t, "the start of the node", func() error {
		if len(code) > 0 {
			t.Fatalf("exit code %d:\n%s", <-code, stderr)
		}
		if !strings.Contains(stderr.String(), "node is listening") {
			return fmt.Errorf("the log has:\n%s", stderr)
		}
		return nil
	})
	return stderr, func() int {
		cancel()
		got := <-code
		if got != exitOK {
			t.Logf("said:\n%s", stderr.String())
		}
		return got
	}
}

func TestLifeOfANode(t *testing.T) {
	env := valid(t)
	_, stop := start(t, env)
	var stdout, stderr output
	if code := run(t.Context(), []string{"healthcheck"}, env, &stdout, &stderr); code != exitOK {
		t.Errorf("healthcheck: exit code %d: %s", code, stderr.String())
	}
	wantRefusal(t, env.with("HTTP_ADDR", freeport.Addr(t), "RAFT_ADDR", freeport.Addr(t)), nil, exitUsage, "DATA_DIR", "in use")
	if code := stop(); code != exitOK {
		t.Errorf("stopped with exit code %d", code)
	}

	wantRefusal(t, env.with("NODE_ID", "node-2"), nil, exitUsage, "NODE_ID", "node-1", "node-2")
	wantRefusal(t, env.with("PARTITION_COUNT", "3"), nil, exitUsage, "PARTITION_COUNT", "2", "3")
	wantRefusal(t, env.with("CLUSTER_NAME", "other"), nil, exitUsage, "CLUSTER_NAME", "other")

	// A node with data restarts without BOOTSTRAP, even if no node listens on
	// JOIN_ADDR.
	_, stop = start(t, env.with("BOOTSTRAP", "", "JOIN_ADDR", freeport.Addr(t)))
	if code := stop(); code != exitOK {
		t.Errorf("stopped with exit code %d", code)
	}

	// A node that has an identity but has lost its data must not take part.
	kv := filepath.Join(env["DATA_DIR"], "kv")
	if err := os.RemoveAll(kv); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, env, nil, exitUsage, "DATA_DIR", `subdirectory "kv" is missing`, "remove the whole directory")
	if _, err := os.Stat(kv); err == nil {
		t.Error("the refused node has created a new data directory")
	}
	must(t, os.RemoveAll(filepath.Join(env["DATA_DIR"], "raft")))
	wantRefusal(t, env, nil, exitUsage, "DATA_DIR", "lost its Raft log")
}

func TestProfiles(t *testing.T) {
	env := valid(t).with("PPROF_ADDR", freeport.Addr(t))
	_, stop := start(t, env)
	defer stop()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, profile := range []string{"", "heap", "mutex", "block", "profile?seconds=1"} {
		resp, err := client.Get("http://" + env["PPROF_ADDR"] + "/debug/pprof/" + profile)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		if err := errors.Join(err, resp.Body.Close()); err != nil || resp.StatusCode != http.StatusOK || len(body) == 0 {
			t.Errorf("%q: %s, %d bytes, %v", profile, resp.Status, len(body), err)
		}
	}
	// The profiles are not served on the address of the API.
	resp, err := client.Get("http://" + env["HTTP_ADDR"] + "/debug/pprof/heap")
	if err != nil {
		t.Fatal(err)
	}
	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusNotFound {
		t.Errorf("on HTTP_ADDR: %s, %v", resp.Status, err)
	}
}

// The data directory is a file. The error shows the name unchanged, although it
// looks like the name of a setting.
func TestUnusableDataDirectory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "NodeID-and-DataDir")
	if err := os.WriteFile(file, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, valid(t).with("DATA_DIR", file), nil, exitUsage, "DATA_DIR", file)
	if b, err := os.ReadFile(file); err != nil || string(b) != "mine" {
		t.Errorf("the file holds %q, %v", b, err)
	}
}

func TestHealthcheck(t *testing.T) {
	status := make(chan int, 1)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" {
			t.Errorf("asked for %s", r.URL.Path)
		}
		w.Header().Set("Connection", "close")
		w.WriteHeader(<-status)
		_, _ = w.Write([]byte("the reason"))
	}))
	defer srv.Close()
	addr := srv.Listener.Addr().String()
	_, port, _ := net.SplitHostPort(addr)
	check := func(addr string) (int, string) {
		var stdout, stderr output
		code := run(t.Context(), []string{"healthcheck"}, environment{"HTTP_ADDR": addr}, &stdout, &stderr)
		return code, stderr.String()
	}
	for _, addr := range []string{addr, ":" + port, "0.0.0.0:" + port} {
		status <- http.StatusOK
		if code, said := check(addr); code != exitOK || said != "" {
			t.Errorf("%s: exit code %d: %s", addr, code, said)
		}
	}
	status <- http.StatusServiceUnavailable
	if code, said := check(addr); code != exitError || !strings.Contains(said, "the reason") || !strings.Contains(said, "503") {
		t.Errorf("an unhealthy node: exit code %d: %s", code, said)
	}
	if code, said := check(freeport.Addr(t)); code != exitError || !strings.Contains(said, "not alive") {
		t.Errorf("no node: exit code %d: %s", code, said)
	}
	if code, said := check("nonsense"); code != exitUsage || !strings.Contains(said, "HTTP_ADDR") {
		t.Errorf("no address: exit code %d: %s", code, said)
	}
}

// A signal during the start stops the node. It does not ask any more nodes
// whether to create a cluster.
func TestSignalDuringTheStart(t *testing.T) {
	asked := make(chan struct{}, 1)
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		asked <- struct{}{}
		<-r.Context().Done()
	}))
	defer silent.Close()
	next := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the node continues to start")
	}))
	defer next.Close()
	env := valid(t).with("JOIN_ADDR", silent.Listener.Addr().String()+","+next.Listener.Addr().String())
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stdout, stderr := new(output), new(output)
	code := make(chan int, 1)
	go func() { code <- run(ctx, nil, env, stdout, stderr) }()
	<-asked
	cancel()
	if got := <-code; got != exitOK {
		t.Errorf("exit code %d:\n%s", got, stderr.String())
	}
}

func TestSlowRequestsAreLogged(t *testing.T) {
	env := valid(t).with("SLOW_REQUEST", "1ns")
	log, stop := start(t, env)
	defer stop()
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get("http://" + env["HTTP_ADDR"] + "/v1/kv/key")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	awaitLog(t, log, `msg="slow request" op=get partition=`, 1)
}

// A page of another site can make a browser send a request to a node.
func TestRequestsOfOtherSitesAreRefused(t *testing.T) {
	env := valid(t)
	_, stop := start(t, env)
	defer stop()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for site, want := range map[string]int{"same-origin": http.StatusNoContent, "cross-site": http.StatusForbidden} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, "http://"+env["HTTP_ADDR"]+"/v1/migrations/throttle", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Sec-Fetch-Site", site)
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if err := resp.Body.Close(); err != nil || resp.StatusCode != want {
			t.Errorf("%s: %s, %v", site, resp.Status, err)
		}
	}
}
