package localcluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Process is one run of a program. A nil *Process has never run.
type Process struct {
	cmd     *exec.Cmd
	logFile string
	// done is closed when the process has ended and was waited for.
	done chan struct{}
}

// Launch starts a command by calling start, which is usually [exec.Cmd.Start]. The output is
// appended to logFile. The caller must Close the process.
func Launch(cmd *exec.Cmd, logFile string, start func(*exec.Cmd) error) (*Process, error) {
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	cmd.Stdout, cmd.Stderr = log, log
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = procAttr()
	}
	if err := start(cmd); err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, logFile: logFile, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		_ = cmd.Wait() // its result is in cmd.ProcessState
	}()
	return p, nil
}

// startProcess launches a command line with exactly the given environment.
func startProcess(command, env []string, logFile string, start func(*exec.Cmd) error) (*Process, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append([]string{}, env...)
	return Launch(cmd, logFile, start)
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Running reports whether the process runs.
func (p *Process) Running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Signal sends a signal. It does nothing if the process has ended.
func (p *Process) Signal(s os.Signal) { _ = p.cmd.Process.Signal(s) }

// Wait waits until the process has ended, with any exit code.
func (p *Process) Wait(ctx context.Context) error {
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("it is still running: %w", context.Cause(ctx))
	}
}

// WaitSuccess is like [Process.Wait], and returns an error unless the exit code is 0.
func (p *Process) WaitSuccess(ctx context.Context) error {
	if err := p.Wait(ctx); err != nil || p.cmd.ProcessState.Success() {
		return err
	}
	return fmt.Errorf("it ended with %s", p.outcome())
}

// Died returns nil while the process runs, and otherwise an error with its last output.
func (p *Process) Died() error {
	if p.Running() {
		return nil
	}
	return fmt.Errorf("a program ended by itself with %s", p.outcome())
}

// outcome describes a process that has ended. The exit code is -1 after a signal.
func (p *Process) outcome() string {
	return fmt.Sprintf("exit code %d; the end of %s:\n%s", p.cmd.ProcessState.ExitCode(), p.logFile, p.LogTail())
}

// LogTail returns the end of the log.
func (p *Process) LogTail() string { return tail(p.logFile) }

const tailBytes = 2 << 10

// tail returns the end of a log file.
func tail(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(b[max(0, len(b)-tailBytes):])
}

// endsWithin is how long to wait for a killed process, which may hang on a disk that does not answer.
const endsWithin = 30 * time.Second

// Close kills the process and its children, and waits until it has ended.
func (p *Process) Close() {
	if !p.Running() {
		return
	}
	_ = syscall.Kill(-p.PID(), syscall.SIGKILL) // the process group; it may have just ended
	select {
	case <-p.done:
	case <-time.After(endsWithin):
	}
}

// Program is a client program of a store, such as a worker of a job queue.
type Program struct {
	*Process
	// Stdin is the standard input of the program.
	Stdin io.Writer
}

// StartProgram starts a command with exactly the given environment. Its output goes to
// logFile. The caller must Close it.
func StartProgram(command, env []string, logFile string) (*Program, error) {
	var stdin io.Writer
	p, err := startProcess(command, env, logFile, func(cmd *exec.Cmd) (err error) {
		if stdin, err = cmd.StdinPipe(); err != nil {
			return err
		}
		return cmd.Start()
	})
	if err != nil {
		return nil, err
	}
	return &Program{Process: p, Stdin: stdin}, nil
}

// processes are the servers of another store.
type processes []*Process

// PIDs returns the process IDs of all servers.
func (all processes) PIDs() []int {
	var pids []int
	for _, p := range all {
		pids = append(pids, p.PID())
	}
	return pids
}

// Close kills the servers and waits until they have ended. Data and logs are kept.
func (all processes) Close() {
	for _, p := range all {
		p.Close()
	}
}

// died returns an error if a server has ended.
func (all processes) died() error {
	for _, p := range all {
		if err := p.Died(); err != nil {
			return err
		}
	}
	return nil
}
