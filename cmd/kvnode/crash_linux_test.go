package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// nobody is the user of the node if the test runs as root, whom /proc refuses nothing.
const nobody = 65534

// publicDir returns a temporary directory that every user can write to.
func publicDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.Chmod(filepath.Dir(dir), 0o755))
	must(t, os.Chmod(dir, 0o777))
	return dir
}

// startUnprivileged starts a node that is not root, after a command of the shell. It returns its PID.
func startUnprivileged(t *testing.T, program string, env environment, before string) int {
	t.Helper()
	cmd, _ := process(t, "/bin/sh", env)
	cmd.Args = []string{"sh", "-c", before + `; exec "$0"`, program}
	cmd.Dir = "/"
	if os.Geteuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return cmd.Process.Pid
}

// companionOf returns the PID of the node's child with the name of a companion, or 0.
func companionOf(t *testing.T, node int) int {
	t.Helper()
	all, err := procfs.AllProcs()
	must(t, err)
	for _, p := range all {
		stat, err := p.Stat()
		if err == nil && stat.PPID == node && stat.Comm == "companion" {
			return p.PID
		}
	}
	return 0
}

// canDump reports whether Linux would dump the process. If not, it gives its files in /proc to root.
func canDump(t *testing.T, pid int) bool {
	t.Helper()
	var stat unix.Stat_t
	must(t, unix.Stat(fmt.Sprintf("/proc/%d/status", pid), &stat))
	return stat.Uid != 0
}

func TestCoreDumpsMustBeAskedFor(t *testing.T) {
	need.Time(t)
	t.Parallel()
	var limit unix.Rlimit
	must(t, unix.Getrlimit(unix.RLIMIT_CORE, &limit))
	program := filepath.Join(publicDir(t), "kvnode")
	must(t, exec.CommandContext(t.Context(), "install", gobuild.Program(t, "cmd/kvnode"), program).Run())
	for _, tc := range []struct {
		name      string
		traceback string
		ulimit    string
		want      bool
	}{
		{name: "by default", ulimit: "true"},
		{name: "as in the systemd service", traceback: "crash", ulimit: "ulimit -c 0"},
		{name: "on request", traceback: "crash", ulimit: "true", want: limit.Max > 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			env := valid(t).with("COMPANION", "true", "GOTRACEBACK", tc.traceback, "DATA_DIR", filepath.Join(publicDir(t), "data"))
			node := startUnprivileged(t, program, env, tc.ulimit)
			var metrics string
			await.True(t, "the node answers", func() bool {
				metrics, _ = ask(t, env, "", http.MethodGet, "/metrics", "")
				return strings.Contains(metrics, "go_goroutines")
			})
			if got := canDump(t, node); got != tc.want {
				t.Fatalf("the node can dump its core: %t, want %t", got, tc.want)
			}
			await.True(t, "the companion has its name, and dumps only if the node does", func() bool {
				companion := companionOf(t, node)
				return companion != 0 && canDump(t, companion) == tc.want
			})
			for _, name := range []string{"process_open_fds", "process_max_fds", "process_resident_memory_bytes"} {
				if !strings.Contains(metrics, "\n"+name+" ") {
					t.Errorf("the metrics lack %s", name)
				}
			}
		})
	}
}
