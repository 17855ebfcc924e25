package companion_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// In a container, the first process is the companion, and the node is its child. It reports
// the end of the node, and ends with its exit code.
func TestTheFirstProcessOfAContainerIsTheCompanion(t *testing.T) {
	need.Time(t)
	need.Root(t) // for the process ID namespace
	nodes := startCluster(t, &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID})
	killed, stopped, other := nodes[2], nodes[1], nodes[0]
	// The kernel lists the children of each thread.
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", killed.cmd.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	children := ""
	for _, thread := range threads {
		of, err := os.ReadFile(thread)
		if err != nil {
			t.Fatal(err)
		}
		children += string(of)
	}
	child, err := strconv.Atoi(strings.TrimSpace(children))
	if err != nil {
		t.Fatalf("the first process does not have one child: %v", err)
	}
	if err := syscall.Kill(child, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	awaitEnd(t, other, killed)
	_ = killed.cmd.Wait()
	if code := killed.cmd.ProcessState.ExitCode(); code != 128+int(syscall.SIGKILL) {
		t.Errorf("after a kill, the exit code is %d", code)
	}
	// The other voter keeps the majority.
	killed.start(t)
	killed.awaitVoters(t)
	if err := stopped.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := stopped.cmd.Wait(); err != nil {
		t.Errorf("after a clean stop: %v", err)
	}
}
