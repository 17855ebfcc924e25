//go:build linux || darwin

package keys

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// linger is the time that children have to end by themselves after the command. A filter such
// as tee needs it to write its last lines.
const linger = time.Second

// guard is the parent of the command. It sends the signals that end the job.
type guard struct {
	command int // process ID
	family  *family
	order   order
	report  report
	// ended is when the command has ended, and stopped when the job began to stop. Both are 0
	// before that.
	ended, stopped time.Duration
	// notified is set while no further processes need SIGTERM. Those that the command starts
	// after its SIGTERM clean up, so they can run for as long as the command does.
	notified bool
}

// runGuard runs the command, and returns when all its processes have ended.
func runGuard(command []string, orders <-chan order) report {
	signals, children := notify(), make(chan os.Signal, 1)
	signal.Notify(children, syscall.SIGCHLD)
	g := guard{family: newFamily(), order: <-orders}
	if now() >= g.order.StopAt {
		return report{JobResult: JobResult{Stopped: Expiring}}
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdin, os.Stdout, os.Stderr, dieWithParent()
	if err := cmd.Start(); err != nil {
		return report{Failure: err.Error()}
	}
	g.command = cmd.Process.Pid
	// In a session of its own, the guard survives Ctrl-Z and SIGKILL to the process group.
	_, _ = syscall.Setsid()
	for g.reap() || len(g.family.members()) > 0 {
		wait := poll
		if g.stopped == 0 && g.ended == 0 {
			wait = min(g.order.StopAt-now(), time.Second) // timers stand still while the machine sleeps
		}
		select {
		case o, ok := <-orders:
			if ok {
				g.order = o
			} else {
				orders, g.order.Stop = nil, Signaled // kvctl was killed
			}
		case <-signals:
			g.order.Stop = Signaled
		case <-children:
		case <-time.After(wait):
		}
		g.enforce(now())
	}
	return g.report
}

// reap collects the children that have ended, and reports whether others remain.
func (g *guard) reap() bool {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if pid <= 0 {
			return !errors.Is(err, syscall.ECHILD)
		}
		if pid != g.command || g.ended != 0 {
			continue
		}
		g.ended, g.notified = now(), false
		if status.Signaled() {
			g.report.Failure = "signal: " + status.Signal().String()
		} else {
			g.report.ExitCode = status.ExitStatus()
		}
	}
}

// reason returns why the job has to stop at time t, or 0.
func (g *guard) reason(t time.Duration) JobEnd {
	switch {
	case t >= g.order.StopAt:
		return cmp.Or(g.order.Stop, Expiring)
	case g.ended != 0 && t >= g.ended+linger:
		return cmp.Or(g.order.Stop, LeftBehind)
	default:
		return g.order.Stop
	}
}

// enforce sends the signals that are due at time t.
func (g *guard) enforce(t time.Duration) {
	if g.stopped == 0 {
		if g.report.Stopped = g.reason(t); g.report.Stopped == 0 {
			return
		}
		g.stopped = t
	}
	if t >= min(g.stopped+grace, g.order.KillAt) || g.order.Interrupts > 1 {
		if g.family.kill(); g.ended == 0 {
			_ = syscall.Kill(g.command, syscall.SIGKILL) // in case the processes cannot be listed
		}
		return
	}
	if g.notified {
		return
	}
	members := g.family.members()
	if g.ended == 0 {
		g.family.terminate(g.command)
		// Ctrl-C has reached the command before the guard, so its children may be cleaning up.
		if g.order.Interrupts > 0 && t < g.stopped+grace/2 {
			return
		}
	}
	for _, p := range members {
		g.family.terminate(p.id)
	}
	g.notified = true
}
