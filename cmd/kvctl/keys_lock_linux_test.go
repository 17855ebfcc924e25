package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// holder is a kvctl lock in a process of its own, and the node that it uses.
type holder struct {
	*exec.Cmd
	guard int
	// daemon is the ID of a process of the job that has left its parent and its session.
	daemon         atomic.Int64
	lost, released atomic.Bool
	unreachable    atomic.Bool
	renewed        atomic.Pointer[time.Time]
}

func (h *holder) jobRuns() bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", h.daemon.Load()))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

func (h *holder) node(t *testing.T) http.HandlerFunc {
	return live(func(w http.ResponseWriter, r *http.Request) {
		fail := func(code api.Code) {
			w.WriteHeader(code.Status())
			json.NewEncoder(w).Encode(api.ErrorBody{Error: api.Errorf(code, "no")})
		}
		if r.Method == http.MethodDelete && h.jobRuns() {
			t.Error("the lock is released while the job runs")
		}
		switch {
		case r.Method == http.MethodGet:
			fail(api.CodeNotFound)
		case h.lost.Load():
			fail(api.CodeConditionFailed)
		case r.Method == http.MethodDelete:
			h.released.Store(true)
			w.WriteHeader(http.StatusNoContent)
		case h.unreachable.Load():
			<-r.Context().Done()
		default:
			h.renewed.Store(new(time.Now()))
			json.NewEncoder(w).Encode(api.Lock{Token: 7})
		}
	})
}

const holderTTL = 4 * time.Second

// hold runs a script that starts a daemon with a trap for SIGTERM, and then goes on with rest.
func hold(t *testing.T, trap, rest string) *holder {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	h := &holder{Cmd: exec.CommandContext(ctx, "/proc/self/exe")}
	script := fmt.Sprintf(`echo $PPID $(setsid sh -c 'trap "%s" TERM; echo $$; exec sleep 90 >&-' &); %s`, trap, rest)
	node := httptest.NewServer(h.node(t)) // another process needs a real socket
	t.Cleanup(node.Close)
	h.Args = []string{"kvctl", "--endpoints", node.Listener.Addr().String(), "lock", "j", "--ttl", holderTTL.String(), "--", "sh", "-c", script}
	h.Env, h.SysProcAttr = []string{"PATH=/usr/bin:/bin", "GORACE=atexit_sleep_ms=0"}, &syscall.SysProcAttr{Setpgid: true}
	out, err := h.StdoutPipe()
	if err == nil {
		err = h.Start()
	}
	var daemon int64
	if err == nil {
		_, err = fmt.Fscan(out, &h.guard, &daemon)
	}
	if err != nil {
		t.Fatal(err)
	}
	h.daemon.Store(daemon)
	return h
}

func TestWholeJobEndsBeforeTheLock(t *testing.T) {
	need.Time(t)
	send := func(s syscall.Signal) func(*holder) { return func(h *holder) { _ = h.Process.Signal(s) } }
	toGroup := func(s syscall.Signal) func(*holder) { return func(h *holder) { _ = syscall.Kill(-h.Process.Pid, s) } }
	const obeys, ignores, works, killed = "-", "", "sleep 90", -1
	for _, tc := range []struct {
		name, trap, rest string
		event            func(*holder)
		code             int
	}{
		{"SIGTERM is ignored", ignores, works, send(syscall.SIGTERM), session.ExitInterrupted},
		{"SIGQUIT", obeys, works, send(syscall.SIGQUIT), session.ExitInterrupted},
		{"SIGINT", obeys, works, send(syscall.SIGINT), session.ExitInterrupted},
		{"normal end", obeys, "exit $LOCK_TOKEN", func(*holder) {}, 7},
		{"lost lock", obeys, works, func(h *holder) { h.lost.Store(true) }, session.ExitNotFound},
		{"no renewal", obeys, works, func(h *holder) { h.unreachable.Store(true) }, session.ExitNotFound},
		{"suspended", obeys, works, toGroup(syscall.SIGSTOP), session.ExitNotFound},
		{"kvctl is killed", obeys, works, send(syscall.SIGKILL), killed},
		{"the guard is killed", ignores, works, func(h *holder) { _ = syscall.Kill(h.guard, syscall.SIGKILL) }, session.ExitError},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			h := hold(t, tc.trap, tc.rest)
			// The guard has a process group of its own soon after the command has started.
			await.True(t, "the process group of the guard", func() bool {
				group, _ := syscall.Getpgid(h.guard)
				return group != h.Process.Pid
			})
			tc.event(h)
			await.True(t, "the end of the job", func() bool {
				seen := time.Now()
				runs := h.jobRuns()
				if runs && seen.Sub(*h.renewed.Load()) > holderTTL {
					t.Fatal("the lock has expired while the job runs")
				}
				return !runs
			})
			send(syscall.SIGCONT)(h)
			if err := h.Wait(); h.ProcessState.ExitCode() != tc.code {
				t.Errorf("%v, want exit code %d", err, tc.code)
			}
			if !h.released.Load() && !h.lost.Load() && tc.code != killed {
				t.Error("the lock was not released")
			}
		})
	}
}

func TestLockPassesInputOutputAndFailuresOn(t *testing.T) {
	addr := serve(t, new(holder).node(t))
	if got := kvctlRun(t, "\x1b", "--endpoints", addr, "lock", "j", "--", "cat"); got != (result{session.ExitOK, "\x1b", ""}) {
		t.Errorf("cat: %+v", got)
	}
	if got := kvctlRun(t, "", "--endpoints", addr, "lock", "j", "--", "/none"); got.code != session.ExitError || !strings.Contains(got.stderr, "no such file") {
		t.Errorf("a missing program: %+v", got)
	}
}
