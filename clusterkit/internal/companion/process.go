package companion

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"
)

// roleVariable is the environment variable that tells a new process of this program what it
// is. The pipe is open as pipeFD then.
const (
	roleVariable = "CLUSTERKIT_COMPANION"
	asCompanion  = "companion"
	asNode       = "node"
	pipeFD       = 3
)

const writeTimeout = 100 * time.Millisecond

// enabled is true if main has called Main, so that a companion does not run the program
// itself.
var enabled bool

// Enabled reports whether this program can run as a companion.
func Enabled() bool { return enabled }

// parent is the pipe to the companion that has started this process, or nil. It stays
// reachable and open until the process ends: if it were closed earlier, the companion would
// report the end of a process that still runs.
var parent struct {
	pipe *os.File
	used atomic.Bool
	// err is why this process, the first one of a container, could not become the companion.
	// Main runs before the program has a logger, so the [Keeper] logs it.
	err error
}

// Main returns at once in a process that the user has started. In a companion, it returns
// never. If this process is the first one of a container, it becomes the companion, and
// starts the program again as its child.
func Main() {
	enabled = true
	role := os.Getenv(roleVariable)
	_ = os.Unsetenv(roleVariable)
	switch {
	case role == asCompanion:
		signal.Ignore(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
		saveMemory()
		Follow(os.NewFile(pipeFD, "pipe"))
		os.Exit(0)
	case role == asNode:
		syscall.CloseOnExec(pipeFD)
		if syscall.SetNonblock(pipeFD, true) == nil {
			parent.pipe = os.NewFile(pipeFD, "pipe")
		}
	case os.Getpid() == 1:
		code, err := runNode()
		if err == nil {
			os.Exit(code)
		}
		parent.err = err
	}
}

// saveMemory returns what the start of the program has used, and keeps the heap small.
func saveMemory() {
	debug.SetGCPercent(10)
	debug.FreeOSMemory()
}

// runNode starts this program again as a child, and returns its exit code. The child
// receives all signals.
func runNode() (code int, err error) {
	program, err := os.Executable()
	if err != nil {
		return 0, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	signals := make(chan os.Signal, 16)
	signal.Notify(signals)
	node, err := os.StartProcess(program, os.Args, &os.ProcAttr{
		Env:   append(os.Environ(), roleVariable+"="+asNode),
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr, w},
		// In the same session, the child would receive the signals of a terminal twice.
		Sys: &syscall.SysProcAttr{Setsid: true},
	})
	_ = w.Close()
	if err != nil {
		signal.Reset()
		_ = r.Close()
		return 0, err
	}
	go func() {
		for s := range signals {
			// The first two are about this process only.
			if s != syscall.SIGCHLD && s != syscall.SIGURG && s != syscall.SIGPIPE {
				_ = node.Signal(s)
			}
		}
	}()
	saveMemory()
	reported := make(chan struct{})
	go func() {
		defer close(reported)
		Follow(childPipe{r})
	}()
	code = reap(node.Pid)
	_ = r.SetReadDeadline(time.Now())
	<-reported
	return code, nil
}

// childPipe is the pipe of a child, which a process that the child has started may keep open. Its read
// deadline is set only after the child has ended. The pipe then ends with what the child has written.
type childPipe struct{ *os.File }

func (p childPipe) Read(b []byte) (int, error) {
	n, err := p.File.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return p.readRemaining(b)
	}
	return n, err
}

// readRemaining reads without waiting, and despite the deadline. A file with a deadline is nonblocking.
func (p childPipe) readRemaining(b []byte) (n int, err error) {
	raw, err := p.SyscallConn()
	if err != nil {
		return 0, err
	}
	if err := raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), b) }); err != nil {
		return 0, err
	}
	if n <= 0 {
		return 0, io.EOF
	}
	return n, nil
}

// reap waits for all children, also adopted ones, until the one with this ID has ended. It
// returns the exit code of that one.
func reap(child int) int {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case err == syscall.EINTR || err == nil && pid != child:
		case err != nil:
			return 1
		case status.Signaled():
			return 128 + int(status.Signal())
		default:
			return status.ExitStatus()
		}
	}
}

// Companion is the companion of this process, as the process sees it.
type Companion struct {
	pipe *os.File
	// cmd is nil if the companion is the parent of this process.
	cmd   *exec.Cmd
	ended chan struct{}
	told  string
}

// Start returns the parent of this process if that is a companion, and otherwise starts
// one. The caller must call [Companion.Stop].
func Start() (*Companion, error) {
	if parent.pipe != nil && parent.used.CompareAndSwap(false, true) {
		return &Companion{pipe: parent.pipe}, nil
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program)
	cmd.Args = []string{"clusterkit-companion"}
	cmd.Env = append(os.Environ(), roleVariable+"="+asCompanion)
	cmd.Dir = "/"
	cmd.ExtraFiles = []*os.File{r}
	// In a session of its own, it survives signals to the process group of the node.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = cmd.Start()
	_ = r.Close()
	if err != nil {
		_ = w.Close()
		return nil, err
	}
	c := &Companion{pipe: w, cmd: cmd, ended: make(chan struct{})}
	go func() {
		defer close(c.ended)
		_ = cmd.Wait()
	}()
	return c, nil
}

// Ended returns a channel that is closed when the companion has ended.
func (c *Companion) Ended() <-chan struct{} { return c.ended }

// Tell sends a briefing, unless it is the same as the last one. After an error, the caller
// must stop the companion. A companion that hangs causes no error until the pipe is full, so
// it is normally not noticed. If the node dies then, its lease has to run out.
func (c *Companion) Tell(b Briefing) error {
	line, err := json.Marshal(b)
	if err != nil || string(line) == c.told {
		return err
	}
	c.told = string(line)
	_ = c.pipe.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, err = c.pipe.Write(append(line, '\n'))
	return err
}

// Stop ends the companion without a report. The pipe is closed only after that.
func (c *Companion) Stop() {
	if c.cmd == nil {
		// If this fails, the parent may later report the end of this process, which is true.
		if c.Tell(Briefing{}) == nil {
			parent.used.Store(false)
		}
		return
	}
	_ = c.cmd.Process.Kill()
	<-c.ended
	_ = c.pipe.Close()
}
