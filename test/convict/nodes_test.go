//go:build convict

package convict

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/faults/cable"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// brokenNodes returns the trial of a kvnode that breaks a rule of package mutation. Each round is a run
// of "loadtest faults", so it tests the command that users run.
func brokenNodes(rule string) func(*testing.T) trial {
	return func(t *testing.T) trial {
		need.Met(t, cable.Lacks(t.Context()))
		loadtest := gobuild.Program(t, "loadtest")
		kvnode := buildBroken(t, rule)
		return func(t *testing.T, round int) *check.Verdict { return cutOff(t, loadtest, kvnode, round) }
	}
}

func buildBroken(t *testing.T, rule string) (kvnode string) {
	dir := t.TempDir()
	overlay, err := mutation.Overlay(dir, rule)
	must(t, "break the rule", err)
	kvnode = filepath.Join(dir, "kvnode")
	out, err := gobuild.Command(t.Context(), kvnode, "-overlay", overlay, "github.com/skshohagmiah/clusterkit/cmd/kvnode").CombinedOutput()
	if err != nil {
		t.Fatalf("build kvnode: %v\n%s", err, out)
	}
	return kvnode
}

// cutOff partitions the network of a new cluster twice. A cut is long enough to depose a node. It is
// shorter than the timeout of requests, so that the node can still respond to them afterwards.
func cutOff(t *testing.T, loadtest, kvnode string, seed int) *check.Verdict {
	dir := t.TempDir()
	results := filepath.Join(dir, "results.json")
	out, failure := exec.CommandContext(t.Context(), loadtest, "faults", "--kvnode", kvnode, "--seed", strconv.Itoa(seed),
		"--faults", "partition:halves", "--rounds", "2", "--hold", "1500ms", "--hold-max", "2200ms",
		"--target", "http", "--think", "5ms", "--out", filepath.Join(dir, "run"), "--json", results).CombinedOutput()
	var result struct{ Verdict *check.Verdict }
	text, err := os.ReadFile(results)
	if err != nil || json.Unmarshal(text, &result) != nil || result.Verdict == nil {
		t.Fatalf("loadtest has no verdict: %v\n%s", failure, out)
	}
	if result.Verdict.Outcome() == check.Violated && failure == nil {
		t.Errorf("loadtest passes despite its findings:\n%s", out)
	}
	return result.Verdict
}
