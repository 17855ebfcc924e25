package harness

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// App is a process of an application of the library, which has the settings of the examples.
type App struct {
	// Binary is the program of the next start.
	Binary string
	// Dir is the working directory, and Addr the HTTP address.
	Dir, Addr string

	t       *testing.T
	env     []string
	logFile string
	process *localcluster.Process
	// ended is set from End until the next Start.
	ended bool
}

// Start starts the process. It does not wait until the process listens.
func (n *App) Start() {
	n.t.Helper()
	cmd := exec.Command(n.Binary)
	cmd.Dir = n.Dir
	cmd.Env = append(os.Environ(), n.env...)
	var err error
	n.process, err = localcluster.Launch(cmd, n.logFile, (*exec.Cmd).Start)
	must(n.t, "start "+n.Binary, err)
	n.ended = false
}

// End ends the process. After SIGTERM it must end without an error.
func (n *App) End(signal syscall.Signal) {
	n.t.Helper()
	if n.ended {
		return
	}
	n.ended = true
	n.process.Signal(signal)
	if err := n.process.WaitSuccess(context.Background()); err != nil && signal == syscall.SIGTERM {
		n.t.Errorf("%s: %v", n.Addr, err)
	}
}

// PID returns the process ID of the last start.
func (n *App) PID() int { return n.process.PID() }

// Test returns the test to which the process belongs.
func (n *App) Test() *testing.T { return n.t }

// AddApp starts one more node, which joins the given ones.
func AddApp(t *testing.T, nodes []*App, binary string, env ...string) []*App {
	t.Helper()
	n := &App{t: t, Binary: binary, Dir: NodesDir(t), Addr: freeport.Addr(t), logFile: filepath.Join(t.TempDir(), "app.log")}
	n.env = []string{fmt.Sprintf("NODE_ID=node-%d", len(nodes)+1), "HTTP_ADDR=" + n.Addr, "RAFT_ADDR=" + freeport.Addr(t)}
	n.env = append(n.env, env...)
	nodes = append(nodes, n)
	// The first node lists only itself, so that it creates the cluster alone.
	n.env = append(n.env, "JOIN_ADDR="+nodes[0].Addr)
	n.Start()
	t.Cleanup(func() {
		n.End(syscall.SIGKILL)
		if t.Failed() {
			log, _ := os.ReadFile(n.logFile) // Start has created it
			t.Logf("the log of %s:\n%s", n.Addr, log)
		}
	})
	return nodes
}

// StartApps starts three nodes and waits until they have settled.
func StartApps(t *testing.T, binary string, env ...string) (nodes []*App, store CacheTarget) {
	t.Helper()
	store.HTTP = &http.Client{Timeout: 20 * time.Second}
	for i := range 3 {
		nodes = AddApp(t, nodes, binary, env...)
		store.Addrs = append(store.Addrs, nodes[i].Addr)
	}
	await.Settled(t, nodes[0].Addr, 3)
	return nodes, store
}
