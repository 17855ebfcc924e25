package main

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// scriptedNode returns its state as a function of the time since its start.
type scriptedNode struct {
	started                             time.Time
	leaseAt, availableAt, changingUntil time.Duration
}

func (n scriptedNode) HoldsLease() bool { return time.Since(n.started) >= n.leaseAt }

func (n scriptedNode) Map() *clusterkit.Map {
	elapsed := time.Since(n.started)
	m := &clusterkit.Map{
		Version: 1 + uint64(min(elapsed, n.changingUntil)),
		Nodes:   []clusterkit.Node{{ID: "a", Alive: true}, {ID: "b", Alive: true}, {ID: "c"}},
	}
	if elapsed < n.availableAt {
		m.Partitions = make([]clusterkit.Partition, 1) // it has no primary
	}
	return m
}

func TestReadyLineWaitsForTheCluster(t *testing.T) {
	const (
		ready    = "Cluster is ready (nodes up: 2 of 3). Console: URL"
		leader   = "Waiting for a Raft leader"
		replicas = "Waiting for replicas (nodes up: 2 of 3)"
	)
	for name, tc := range map[string]struct {
		node  scriptedNode
		lines []string
		took  time.Duration
	}{
		"quick start":    {scriptedNode{}, []string{ready}, time.Second},
		"nodes join":     {scriptedNode{changingUntil: 2 * time.Second}, []string{ready}, 2500 * time.Millisecond},
		"long rebalance": {scriptedNode{changingUntil: time.Hour}, []string{ready}, startupPatience},
		"slow start":     {scriptedNode{leaseAt: 10 * time.Second, availableAt: 20 * time.Second}, []string{leader, replicas, ready}, 20500 * time.Millisecond},
		"no quorum":      {scriptedNode{leaseAt: time.Hour}, []string{leader}, time.Minute},
		"no replicas":    {scriptedNode{availableAt: time.Hour}, []string{replicas}, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var out strings.Builder
			tc.node.started = time.Now()
			announceReady(ctx, &out, tc.node, "URL")

			lines := strings.Split(strings.TrimSpace(out.String()), "\n")
			if took := time.Since(tc.node.started); took != tc.took || len(lines) != len(tc.lines) {
				t.Fatalf("%s: got %q after %v, want %q after %v", name, lines, took, tc.lines, tc.took)
			}
			for i, want := range tc.lines {
				if !strings.HasPrefix(lines[i], want) {
					t.Errorf("%s: got %q, want %q", name, lines[i], want)
				}
			}
		})
	}
}

func TestNodeAcceptsWritesAfterItsReadyLine(t *testing.T) {
	env := valid(t).with("LOG_LEVEL", "error")
	ctx, cancel := context.WithCancel(t.Context())
	stdout := new(output)
	code := make(chan int, 1)
	go func() { code <- run(ctx, nil, env, stdout, new(output)) }()
	defer func() {
		cancel()
		<-code
	}()

	awaitLog(t, stdout, "Cluster is ready (nodes up: 1 of 1). Console: http://"+env["HTTP_ADDR"]+"\n", 1)
	status, body, err := send(t, env, "", http.MethodPut, "/v1/kv/key", "")
	if err != nil || status >= http.StatusMultipleChoices {
		t.Errorf("the first write: %d %s %v", status, body, err)
	}
}

func TestConsoleURL(t *testing.T) {
	for _, tc := range []struct{ listen, advertised, hostNames, want string }{
		{"127.0.0.1:8080", "127.0.0.1:8080", "", "http://127.0.0.1:8080"},
		{"0.0.0.0:8081", "node-2:8081", "127.0.0.1,", "http://127.0.0.1:8081"},
		{"0.0.0.0:8080", "10.0.0.1:8080", "balancer.example.com", "https://10.0.0.1:8080"},
		{"10.0.0.1:8080", "10.0.0.1:8080", "localhost", "https://10.0.0.1:8080"},
		{"[::]:8080", "[fd00::1]:8080", "", "https://[fd00::1]:8080"},
	} {
		var c config
		c.control.HTTPAddr = tc.listen
		c.store.HostNames = tc.hostNames
		c.store.Anonymous = strings.HasPrefix(tc.want, "http:")
		if got := c.consoleURL(tc.advertised); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}
