package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestReload changes the file with the settings of a running node.
func TestReload(t *testing.T) {
	t.Parallel()
	ctx := harness.Within(t, time.Minute)
	file := filepath.Join(t.TempDir(), "kvnode.conf")
	write := func(lines ...string) {
		must(t, "write", os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	}
	write("LOG_LEVEL=warn")
	n := harness.StartCluster(t, ctx, 1, "CONFIG_FILE="+file, "CLEANUP_KEYS_PER_SECOND=1000").Nodes()[0]
	reload := func() { must(t, "send SIGHUP", syscall.Kill(n.PID(), syscall.SIGHUP)) }
	log := func() string {
		text, err := os.ReadFile(n.LogFile)
		must(t, "read the log", err)
		return string(text)
	}
	logged := func(text string) {
		t.Helper()
		await.True(t, "the log has "+text, func() bool { return strings.Contains(log(), text) })
	}

	write("SLOW_REQUEST=1ns", "CLEANUP_KEYS_PER_SECOND=5")
	reload()
	logged(`level=INFO msg="setting changed" setting=LOG_LEVEL from=WARN to=INFO`)
	logged(`level=INFO msg="setting changed" setting=SLOW_REQUEST from=1s to=1ns`)
	reload()
	logged("no setting has changed") // CLEANUP_KEYS_PER_SECOND is also in the environment

	write("SLOW_REQUEST=1ns", "WEIGHT=7")
	reload()
	logged(`level=WARN msg="setting not changed: the node reads it only when it starts" setting=WEIGHT`)

	// One wrong setting is enough that none changes.
	write("SLOW_REQUEST=soon", "LOG_LEVEL=error")
	reload()
	logged(`SLOW_REQUEST: \"soon\" is not valid`)
	write("SLOW_REQUEST=0", "LOG_RETAIN_BYTES=0")
	reload()
	logged("LOG_RETAIN_BYTES: 0 is too small: use 1 or more")
	harness.Request(t, ctx, "GET", "http://"+n.HTTPAddr+"/v1/kv/key", nil)
	logged(`msg="slow request"`)
	var report struct{ Settings map[string]map[string]string }
	decode(t, harness.Request(t, ctx, "GET", "http://"+n.HTTPAddr+"/clusterkit/debug/settings", nil), &report)
	if s := report.Settings; s["kvnode"]["SLOW_REQUEST"] != "1ns" || s["kvstore"]["SlowRequest"] != "1ns" || s["kvnode"]["WEIGHT"] == "7" {
		t.Errorf("a debug bundle has other settings than those in force: %v", s)
	}
	if strings.Contains(log(), "setting=CLEANUP_KEYS_PER_SECOND") || strings.Count(log(), "setting changed") != 2 {
		t.Errorf("another setting has changed:\n%s", log())
	}
}
