package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/measure/check"
	"github.com/skshohagmiah/clusterkit/internal/measure/history"
	"github.com/skshohagmiah/clusterkit/internal/measure/target"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/gobuild"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

// cacheNode is a process of examples/cache, or of a program with the same settings.
type cacheNode struct {
	t      *testing.T
	binary string
	dir    string
	addr   string
	env    []string
	cmd    *exec.Cmd
}

func (n *cacheNode) start() {
	n.t.Helper()
	n.cmd = exec.Command(n.binary)
	// The first node lists only itself, so that it creates the cluster alone. The example of
	// one release needs an empty list for that. The other nodes have their own in n.env.
	alone := "JOIN_ADDR=" + n.addr
	if strings.Contains(n.binary, filepath.Join("releases", release.Protocol1)) {
		alone = "JOIN_ADDR="
	}
	n.cmd.Dir, n.cmd.Env, n.cmd.Stderr = n.dir, append(append(os.Environ(), alone), n.env...), n.t.Output()
	if err := n.cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
}

// end ends the process. After SIGTERM it must end without an error.
func (n *cacheNode) end(signal syscall.Signal) {
	n.t.Helper()
	if n.cmd == nil || n.cmd.ProcessState != nil {
		return
	}
	_ = n.cmd.Process.Signal(signal)
	if err := n.cmd.Wait(); err != nil && signal == syscall.SIGTERM {
		n.t.Errorf("%s: %v", n.addr, err)
	}
}

// cacheTarget is the HTTP API of examples/cache. Each request goes to any node.
type cacheTarget struct {
	http  *http.Client
	addrs []string
}

func (c cacheTarget) Supports(k target.Kind) bool {
	return k == target.Get || k == target.Set || k == target.Delete
}

func (c cacheTarget) Close() error {
	c.http.CloseIdleConnections()
	return nil
}

func (c cacheTarget) Do(ctx context.Context, op target.Op) (target.Result, error) {
	method := map[target.Kind]string{target.Get: http.MethodGet, target.Set: http.MethodPut, target.Delete: http.MethodDelete}[op.Kind]
	url := "http://" + c.addrs[rand.N(len(c.addrs))] + "/cache/" + strings.ReplaceAll(op.Key, "/", "-")
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(op.Value))
	if err != nil {
		return target.Result{}, err
	}
	resp, err := c.http.Do(req)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return target.Result{}, &target.FailedError{Err: err}
	}
	if err != nil {
		return target.Result{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return target.Result{}, err
	case resp.StatusCode == http.StatusOK:
		return target.Result{Found: op.Kind == target.Get, Value: body, Version: string(body)}, nil
	case resp.StatusCode == http.StatusNotFound && op.Kind == target.Get:
		return target.Result{}, nil
	case resp.StatusCode == http.StatusServiceUnavailable:
		return target.Result{}, &target.FailedError{Err: errors.New(string(body))}
	default:
		return target.Result{}, fmt.Errorf("%s: %s", resp.Status, body)
	}
}

// addCache starts one more node, which joins the given ones.
func addCache(t *testing.T, nodes []*cacheNode, binary string, env ...string) []*cacheNode {
	t.Helper()
	n := &cacheNode{t: t, binary: binary, dir: harness.NodesDir(t), addr: freeport.Addr(t)}
	n.env = []string{fmt.Sprintf("NODE_ID=node-%d", len(nodes)+1), "HTTP_ADDR=" + n.addr, "RAFT_ADDR=" + freeport.Addr(t)}
	n.env = append(n.env, env...)
	if len(nodes) > 0 {
		n.env = append(n.env, "JOIN_ADDR="+nodes[0].addr)
	}
	n.start()
	t.Cleanup(func() { n.end(syscall.SIGKILL) })
	return append(nodes, n)
}

// startCaches starts three nodes and waits until they have settled.
func startCaches(t *testing.T, binary string, env ...string) (nodes []*cacheNode, store cacheTarget) {
	t.Helper()
	store.http = &http.Client{Timeout: 20 * time.Second}
	for i := range 3 {
		nodes = addCache(t, nodes, binary, env...)
		store.addrs = append(store.addrs, nodes[i].addr)
	}
	nodehttp.AwaitSettled(t, nodes[0].addr, 3)
	return nodes, store
}

// TestReplicatedStateMachine runs a program on package replicated as three processes.
// Clients read and write the same few keys while nodes are killed and restarted, and a
// fourth node joins. Their history must be linearizable.
func TestReplicatedStateMachine(t *testing.T) {
	t.Parallel()
	cache := gobuild.Program(t, "examples/cache")
	nodes, store := startCaches(t, cache)
	staysLinearizable(t, store, 25*time.Millisecond, func(answered func(int)) {
		answered(200)
		nodes[0].end(syscall.SIGKILL) // it has created the cluster, and leads it
		answered(200)
		nodes[0].start()
		nodehttp.AwaitSettled(t, nodes[1].addr, 3)
		nodes = addCache(t, nodes, cache)
		nodehttp.AwaitSettled(t, nodes[1].addr, 4)
		for _, n := range nodes {
			n.end(syscall.SIGTERM)
			answered(100)
			n.start()
			nodehttp.AwaitSettled(t, n.addr, 4)
		}
	})
}

// staysLinearizable runs do while clients use the cache, and then checks their history.
// think is their pause between requests. answered waits for more successful requests.
func staysLinearizable(t *testing.T, store cacheTarget, think time.Duration, do func(answered func(more int))) {
	file, err := os.Create(filepath.Join(t.TempDir(), "history"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	recorder := history.NewRecorder(file)
	config := history.Defaults(store, "cache")
	config.Clients, config.Keys, config.Think = 8, 4, think
	load, err := history.New(config, store, recorder)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var loading sync.WaitGroup
	loading.Go(func() { load.Run(ctx) })
	defer loading.Wait()
	defer stop()
	answered := func(more int) {
		t.Helper()
		before := recorder.Count(target.OK)
		await.True(t, "answers", func() bool { return recorder.Count(target.OK) >= before+more })
	}
	do(answered)
	stop()
	loading.Wait()
	reading, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	unread := load.ReadBack(reading)
	if err := recorder.Close(); err != nil {
		t.Fatal(err)
	}
	ops, err := history.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	verdict, err := check.History(ops, check.Options{})
	if err != nil {
		t.Fatal(err)
	}
	verdict.AddUnread(unread)
	if verdict.Outcome() != check.Passed {
		var text strings.Builder
		_, _ = verdict.WriteTo(&text)
		t.Errorf("%s", &text)
	}
	t.Logf("%d operations: %d acknowledged, %d refused, %d of unknown outcome", len(ops), recorder.Count(target.OK), recorder.Count(target.Failed), recorder.Count(target.Unknown))
}
