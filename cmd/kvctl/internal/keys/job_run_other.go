//go:build !linux && !darwin

package keys

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// run runs the command without a guard.
func (j Job) run(ctx context.Context, signals <-chan os.Signal) (result JobResult, err error) {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	cmd := exec.CommandContext(running, j.Command[0], j.Command[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = j.Env, j.Stdin, j.Stdout, j.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = grace
	if err := cmd.Start(); err != nil {
		return result, err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if result.ExitCode = max(cmd.ProcessState.ExitCode(), 0); result.ExitCode > 0 {
				err = nil
			}
			return result, err
		case <-time.After(poll):
		}
		untilStop, untilKill := j.remaining()
		if ctx.Err() != nil || len(signals) > 0 {
			result.Stopped = cmp.Or(result.Stopped, Signaled)
			stop()
		} else if untilStop <= 0 || j.Lease.Context().Err() != nil {
			result.Stopped = Expiring
			stop()
		}
		if untilKill <= 0 {
			_ = cmd.Process.Kill() // it may have ended
		}
	}
}
