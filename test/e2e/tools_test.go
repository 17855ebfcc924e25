package e2e

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// TestProgramsUseACluster runs curl, kvctl and a Go program against one cluster.
func TestProgramsUseACluster(t *testing.T) {
	t.Parallel()
	need.Time(t)
	ctx := harness.Within(t, 4*time.Minute)
	c := harness.StartCluster(t, ctx, 3)
	t.Run("lock queue", func(t *testing.T) { checkLockQueue(t, ctx, c) })
	t.Run("commands of the documentation", func(t *testing.T) { runCommandsOfTheDocumentation(t, ctx, c) })
}

// TestProgramsUseASecureCluster runs kvctl and loadtest against one cluster with users.
func TestProgramsUseASecureCluster(t *testing.T) {
	t.Parallel()
	need.Time(t)
	loadtest := gobuild.Program(t, "loadtest")
	ctx := harness.Within(t, 4*time.Minute)
	c, joinToken := harness.StartSecure(t, ctx, kvnode)
	t.Run("the tools need only one node", func(t *testing.T) { checkTools(t, ctx, c, joinToken, loadtest) })
}

func checkTools(t *testing.T, ctx context.Context, c *localcluster.Cluster, joinToken, loadtest string) {
	node, home := c.Nodes()[1], t.TempDir()
	tokenFile := filepath.Join(home, "token")
	must(t, "write", os.WriteFile(tokenFile, []byte("# the cluster\r\n"+joinToken+"\r\n"), 0o600))
	command := func(env, program, args string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, program, strings.Fields(args)...)
		cmd.Env = []string{"KVCTL_ENDPOINTS=" + node.HTTPAddr, harness.PromptExit, env}
		return cmd
	}
	operate := func(args string) string {
		out, err := command("JOIN_TOKEN="+joinToken, kvctl, args).Output()
		must(t, args, err)
		return strings.TrimSpace(string(out))
	}
	writer, reader := operate("user create load --prefix loadtest/"), operate("user create view --role read-only")
	login := command("HOME="+home, kvctl, "login")
	login.Stdin = strings.NewReader(writer)
	must(t, "login", login.Run())

	viewer, throttles := harness.CallerOf(t, node, identity.Login{Token: reader}), operate("migration throttle")
	for _, n := range c.Nodes() {
		if _, got := viewer.Do("GET", kvwire.PathMigrations+"?node="+n.ID, ""); !strings.HasPrefix(got, `{"node":"`+n.ID+`"`) || !strings.Contains(throttles, n.ID) {
			t.Errorf("%s is missing in one of:\n%s\n%s", n.ID, got, throttles)
		}
	}
	if status, got := viewer.Do("GET", kvwire.PathMigrations+"?node=node-9", ""); status != http.StatusNotFound {
		t.Errorf("an unknown node: %d %s", status, got)
	}

	const passed, logIn = "every acknowledged write is there", "Use kvctl login or KVCTL_TOKEN"
	for _, tc := range []struct{ name, env, overHTTP, overRedis string }{
		{"token", "KVCTL_TOKEN=" + writer, passed, passed},
		{"saved login", "HOME=" + home, passed, passed},
		{"token file", "JOIN_TOKEN_FILE=" + tokenFile, passed, "needs the token of a user"},
		{"no token", "KVCTL_TOKEN=", logIn, logIn},
		{"wrong secret", "KVCTL_TOKEN=" + writer + "x", logIn, logIn},
		{"other cluster", "KVCTL_TOKEN=a.b", logIn, logIn},
		{"read-only", "KVCTL_TOKEN=" + reader, "--role read-write", "--role read-write"},
	} {
		for _, protocol := range target.Protocols {
			args, want := "run --duration 100ms --keys 8 --clients 2 --target "+protocol, tc.overHTTP
			if protocol == target.RESP || protocol == target.RESPCluster {
				args, want = args+" --endpoints "+node.RESPAddr, tc.overRedis
			}
			cmd := command(tc.env, loadtest, args)
			out, err := cmd.CombinedOutput()
			if denied := cmd.ProcessState.ExitCode() == 6; denied == (want == passed) || !strings.Contains(string(out), want) {
				t.Errorf("%s over %s: %v, want %q in:\n%s", tc.name, protocol, err, want, out)
			}
		}
	}
}
