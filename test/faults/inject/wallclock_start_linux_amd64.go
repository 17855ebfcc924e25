package inject

import (
	"cmp"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// StartWithClock starts a command whose clock is ahead by offset from its first instruction on. wrappers
// is the number of programs, such as nsenter, that the process runs before the one that counts.
func StartWithClock(cmd *exec.Cmd, wrappers int, offset time.Duration) (*Clock, error) {
	runtime.LockOSThread() // only the thread that starts a process can trace it
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Ptrace = true
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c := &Clock{pid: cmd.Process.Pid}
	if err := c.setAtExec(wrappers, offset); err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it reports the kill
		return nil, fmt.Errorf("start %s with another clock: %w", cmd.Path, err)
	}
	return c, nil
}

// setAtExec sets the clock of a traced process, which stops whenever it has loaded a program.
func (c *Clock) setAtExec(wrappers int, offset time.Duration) error {
	for {
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(c.pid, &status, 0, nil); err != nil {
			return err
		}
		if !status.Stopped() {
			return fmt.Errorf("the process did not load its program: wait status %#x", status)
		}
		signal := status.StopSignal() // a wrapper in Go sends signals to itself
		if signal == syscall.SIGTRAP {
			if wrappers == 0 {
				break
			}
			wrappers, signal = wrappers-1, 0
		}
		if err := syscall.PtraceCont(c.pid, int(signal)); err != nil {
			return err
		}
	}
	if err := c.install(func(_, _ uint64, do func() error) error { return do() }); err != nil {
		return err
	}
	if err := c.Set(offset); err != nil {
		return err
	}
	return syscall.PtraceDetach(c.pid)
}
