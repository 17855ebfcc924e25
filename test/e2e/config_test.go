package e2e

import (
	"context"
	"errors"
	"maps"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// config is the environment of a node.
type config map[string]string

// valid returns the configuration of a node that creates a new cluster.
func valid(t *testing.T) config {
	return config{
		"NODE_ID":   "node-1",
		"HTTP_ADDR": freeport.Addr(t),
		"RAFT_ADDR": freeport.Addr(t),
		"BOOTSTRAP": "true",
		"DATA_DIR":  filepath.Join(t.TempDir(), "data"),
	}
}

// with returns a copy of c with some variables changed. An empty value removes
// a variable.
func (c config) with(pairs ...string) config {
	changed := maps.Clone(c)
	for i := 0; i < len(pairs); i += 2 {
		changed[pairs[i]] = pairs[i+1]
		if pairs[i+1] == "" {
			delete(changed, pairs[i])
		}
	}
	return changed
}

// refused runs kvnode, which must not start. It returns the exit code and the
// output.
func (c config) refused(t *testing.T, args ...string) (code int, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, kvnode, args...)
	cmd.Env = []string{}
	for k, v := range c {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	var out strings.Builder
	cmd.Stderr = &out
	err := cmd.Run()
	var exit *exec.ExitError
	if ctx.Err() != nil || err != nil && !errors.As(err, &exit) {
		t.Fatalf("the node has started: %v\n%s", err, &out)
	}
	return cmd.ProcessState.ExitCode(), out.String()
}

// lastLine returns the last line of a program's output.
func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return lines[len(lines)-1]
}

// wantRefusal checks that a node failed and that its last line contains all the
// words.
func wantRefusal(t *testing.T, code int, stderr string, words ...string) {
	t.Helper()
	if code <= 0 {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	for _, w := range words {
		if !strings.Contains(lastLine(stderr), w) {
			t.Errorf("the last line does not mention %s: %s", w, stderr)
		}
	}
}

// Settings that contradict the data or the cluster are refused. The data and
// the cluster do not change.
func TestContradictions(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 3*time.Minute)
	c := harness.StartCluster(t, ctx, 3, "CLUSTER_NAME=alpha", "PARTITION_COUNT=8")
	stopped := c.Nodes()[2]
	must(t, "stop", c.Stop(ctx, 2))
	returning := config{
		"NODE_ID": stopped.ID, "HTTP_ADDR": stopped.HTTPAddr, "RAFT_ADDR": stopped.RaftAddr,
		"JOIN_ADDR": c.Nodes()[0].HTTPAddr, "DATA_DIR": stopped.DataDir,
	}
	joining := valid(t).with("NODE_ID", "node-4", "BOOTSTRAP", "", "JOIN_ADDR", c.Nodes()[0].HTTPAddr)

	for _, tc := range []struct {
		name  string
		cfg   config
		words []string
	}{
		{"data of another node", returning.with("NODE_ID", "node-9"), []string{"NODE_ID", "node-3", "node-9"}},
		{"data of another cluster", returning.with("CLUSTER_NAME", "beta"), []string{"CLUSTER_NAME", "alpha", "beta"}},
		{"data with other partitions", returning.with("PARTITION_COUNT", "32"), []string{"PARTITION_COUNT", "8", "32"}},
		{"data in use", returning.with("NODE_ID", "node-1", "DATA_DIR", c.Nodes()[0].DataDir), []string{"DATA_DIR"}},
		{"join under another name", joining.with("CLUSTER_NAME", "beta"), []string{"CLUSTER_NAME", "alpha", "beta"}},
		{"join with other partitions", joining.with("PARTITION_COUNT", "32"), []string{"PARTITION_COUNT", "8", "32"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			code, stderr := tc.cfg.refused(t)
			wantRefusal(t, code, stderr, tc.words...)
		})
	}

	must(t, "restart", c.Restart(ctx, 2))
	must(t, "wait", c.WaitInSync(ctx))
	status, err := c.Status(ctx)
	must(t, "status", err)
	if len(status.Nodes) != 3 {
		t.Errorf("a refused node has joined: %v", status.Nodes)
	}
}
