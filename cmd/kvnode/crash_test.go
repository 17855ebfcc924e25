package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// crashOnRequest crashes the process in the way that its standard input names.
func crashOnRequest() {
	var how string
	_, _ = fmt.Scanln(&how)
	switch how {
	case "panic":
		panic("requested")
	case "fatal":
		new(sync.Mutex).Unlock()
	case "SIGBUS": // as when a mapped file is truncated
		f, _ := os.CreateTemp(".", "empty")
		mapped, _ := syscall.Mmap(int(f.Fd()), 0, 1, syscall.PROT_READ, syscall.MAP_SHARED)
		fmt.Println(mapped[0])
	}
}

// process returns the command for a node in a process of its own.
func process(t *testing.T, program string, env environment) (*exec.Cmd, *output) {
	cmd, log := exec.CommandContext(t.Context(), program), new(output)
	cmd.Args, cmd.Dir, cmd.Stderr = []string{"kvnode"}, t.TempDir(), log
	for name, value := range env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd, log
}

func TestCrashDoesNotLookLikeABadSetting(t *testing.T) {
	need.Time(t)
	t.Parallel()
	self, err := os.Executable()
	must(t, err)
	for _, how := range []string{"panic", "fatal", "SIGBUS"} {
		cmd, log := process(t, self, valid(t))
		requests, err := cmd.StdinPipe()
		must(t, err)
		must(t, cmd.Start())
		awaitLog(t, log, "level=", 1)
		fmt.Fprintln(requests, how)
		err = cmd.Wait()
		if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGABRT || !strings.Contains(log.String(), how) {
			t.Errorf("%s: %v, want SIGABRT:\n%.2000s", how, err, log)
		}
	}
	cmd, _ := process(t, self, valid(t).with("WEIGHT", "heavy"))
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != exitUsage {
		t.Errorf("a bad setting: %v", err)
	}
}
