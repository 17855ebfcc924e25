//go:build compat

package e2e

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
	"github.com/skshohagmiah/clusterkit/internal/testkit/await"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/harness"
)

func TestCompatLegacyJSON(t *testing.T) {
	t.Parallel()
	t.Run("converted", func(t *testing.T) { legacyJSON(t, true) })
	t.Run("beside 0.1.0", func(t *testing.T) { legacyJSON(t, false) })
}

// legacyJSON runs each kvctl with each value of LEGACY_JSON, on a node that has joined another.
func legacyJSON(t *testing.T, converted bool) {
	t.Parallel()
	base64Ctl, textCtl := release.Build(t, release.Protocol0, "cmd/kvctl"), release.Build(t, release.Protocol1, "cmd/kvctl")
	file := filepath.Join(t.TempDir(), "kvnode.conf")
	must(t, "write", os.WriteFile(file, nil, 0o600))
	c := harness.NewCluster(t, 2, "CONFIG_FILE="+file, "REPLICATION_FACTOR=2", "PARTITION_COUNT=4")
	first := release.Protocol1
	if converted {
		first = release.Protocol0
	}
	c.Install(0, release.Build(t, first, "cmd/kvnode"))
	ctx := harness.Within(t, 2*time.Minute)
	old, current := c.Nodes()[0], c.Nodes()[1]
	must(t, "start", old.Start(ctx))
	if converted {
		await.True(t, "the cluster", func() bool { return strings.Contains(old.LogTail(), "node is listening") })
		must(t, "stop", c.Stop(ctx, 0))
		c.Install(0, kvnode)
		must(t, "start", old.Start(ctx))
	}
	must(t, "start", current.Start(ctx))
	must(t, "wait", c.WaitInSync(ctx))

	run := func(ctl string, n *localcluster.Node, args string, code int, want string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, ctl, strings.Fields("--endpoints "+n.HTTPAddr+" "+args)...)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("%s %s on %s: %v: %s\nwant exit code %d and %q", ctl, args, n.ID, err, out, code, want)
		}
		return string(out)
	}
	written := 0
	works := func(ctl string, n *localcluster.Node) {
		t.Helper()
		printed := "1001"
		if ctl == base64Ctl {
			printed = "MTAwMQ=="
		}
		var keys []string
		for _, tag := range "abcd" { // keys of several partitions, so that the node forwards some
			written++
			key := fmt.Sprintf("{%c}%d", tag, written)
			keys = append(keys, key)
			run(ctl, n, "set --ttl 1h "+key+" 1000", 0, "")
			run(ctl, n, "incr "+key, 0, "1001")
			run(ctl, n, "mget "+key, 0, printed)
			if got := harness.Request(t, ctx, "GET", "http://"+n.HTTPAddr+api.PathKV+url.PathEscape(key), nil); got.Body != "1001" {
				t.Fatalf("%s on %s: %d %q", key, n.ID, got.Status, got.Body)
			}
		}
		run(kvctl, n, "get "+keys[0], 0, "1001")
		listed := run(ctl, n, "scan", 0, "")
		for _, key := range keys {
			if !strings.Contains(listed, key) {
				t.Fatalf("%s scan on %s lacks %s:\n%s", ctl, n.ID, key, listed)
			}
		}
	}
	run(kvctl, current, "cluster wait --for balanced --timeout 1m", 0, "")
	type step struct{ setting, ctl, answer string }
	unset := step{"", textCtl, "results"}
	if converted {
		unset = step{"", "", "nothing was executed"}
	}
	for _, step := range []step{{"true", base64Ctl, "read as API version 0"}, unset, {"false", textCtl, "results"}} {
		must(t, "write", os.WriteFile(file, []byte("LEGACY_JSON="+step.setting), 0o600))
		must(t, "send SIGHUP", syscall.Kill(current.PID(), syscall.SIGHUP))
		await.True(t, "the new setting", func() bool {
			return strings.Contains(harness.Request(t, ctx, "POST", "http://"+current.HTTPAddr+"/v1/mget", strings.NewReader(`{"keys":["a:"]}`)).Body, step.answer)
		})
		works(kvctl, current)
		works(kvctl, old)
		if step.ctl == base64Ctl {
			run(textCtl, current, "backup "+t.TempDir(), 2, "upgrade the client")
		}
		if step.ctl != "" {
			works(step.ctl, current)
			continue
		}
		run(kvctl, current, "cluster status", 0, "LEGACY_JSON")
		for ctl, refused := range map[string]int{base64Ctl: 1, textCtl: 2} {
			for _, args := range []string{"set --ttl 1h sess abcd", "incr sess", "mget sess", "scan -o json"} {
				run(ctl, current, args, refused, "LEGACY_JSON=true")
			}
			run(ctl, current, "get {a}1", 0, "1001")
		}
	}
	if keys := strings.Fields(run(kvctl, current, "scan", 0, "")); len(keys) != written {
		t.Errorf("the store has the keys %q, want %d", keys, written)
	}
	run(kvctl, old, "migration throttle --p99-multiple 3 --copies 3", 0, "has no effect")
	run(base64Ctl, current, "migration throttle --p99-multiple 3", 0, "")
}
