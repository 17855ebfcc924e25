package harness

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/freeport"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/release"
)

// App is a process of examples/cache, or of a program with the same settings.
type App struct {
	// Binary is the program of the next start.
	Binary string
	// Dir is the working directory, and Addr the HTTP address.
	Dir, Addr string

	t   *testing.T
	env []string
	cmd *exec.Cmd
}

// Start starts the process. It does not wait until the process listens.
func (n *App) Start() {
	n.t.Helper()
	n.cmd = exec.Command(n.Binary)
	// The first node lists only itself, so that it creates the cluster alone. The example of
	// one release needs an empty list for that. The other nodes have their own in n.env.
	alone := "JOIN_ADDR=" + n.Addr
	if strings.Contains(n.Binary, filepath.Join("releases", release.Protocol1)) {
		alone = "JOIN_ADDR="
	}
	n.cmd.Dir, n.cmd.Env, n.cmd.Stderr = n.Dir, append(append(os.Environ(), alone), n.env...), n.t.Output()
	if err := n.cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
}

// End ends the process. After SIGTERM it must end without an error.
func (n *App) End(signal syscall.Signal) {
	n.t.Helper()
	if n.cmd == nil || n.cmd.ProcessState != nil {
		return
	}
	_ = n.cmd.Process.Signal(signal)
	if err := n.cmd.Wait(); err != nil && signal == syscall.SIGTERM {
		n.t.Errorf("%s: %v", n.Addr, err)
	}
}

// PID returns the process ID of the last start.
func (n *App) PID() int { return n.cmd.Process.Pid }

// Test returns the test to which the process belongs.
func (n *App) Test() *testing.T { return n.t }

// AddApp starts one more node, which joins the given ones.
func AddApp(t *testing.T, nodes []*App, binary string, env ...string) []*App {
	t.Helper()
	n := &App{t: t, Binary: binary, Dir: NodesDir(t), Addr: freeport.Addr(t)}
	n.env = []string{fmt.Sprintf("NODE_ID=node-%d", len(nodes)+1), "HTTP_ADDR=" + n.Addr, "RAFT_ADDR=" + freeport.Addr(t)}
	n.env = append(n.env, env...)
	if len(nodes) > 0 {
		n.env = append(n.env, "JOIN_ADDR="+nodes[0].Addr)
	}
	n.Start()
	t.Cleanup(func() { n.End(syscall.SIGKILL) })
	return append(nodes, n)
}

// StartApps starts three nodes and waits until they have settled.
func StartApps(t *testing.T, binary string, env ...string) (nodes []*App, store CacheTarget) {
	t.Helper()
	store.HTTP = &http.Client{Timeout: 20 * time.Second}
	for i := range 3 {
		nodes = AddApp(t, nodes, binary, env...)
		store.Addrs = append(store.Addrs, nodes[i].Addr)
	}
	nodehttp.AwaitSettled(t, nodes[0].Addr, 3)
	return nodes, store
}
