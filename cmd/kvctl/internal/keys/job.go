package keys

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// A job is a command that runs under a lease. kvctl ends all its processes before the lease ends.
//
//	kvctl ── orders ──> guard ──> command ──> its children
//
// The guard is a second process of this program. It knows when the lease expires, so it ends
// the job in time even if kvctl is killed or suspended. On Linux it adopts the job's orphans,
// so no process escapes by setsid or a double fork. The command stays in the process group of
// kvctl, where the terminal and the shell's job control reach it.
//
// macOS cannot adopt orphans, so the guard misses processes whose parent has ended earlier.
// Other systems have no guard, and only the command itself is ended.

const (
	// grace is the longest time between SIGTERM and SIGKILL.
	grace = 5 * time.Second
	// poll is the interval at which deadlines and ending processes are checked.
	poll = 20 * time.Millisecond
)

// Lease is the right to run a job.
type Lease interface {
	// Context ends when the lease is lost.
	Context() context.Context
	// Expires returns when the lease ends, unless it is renewed.
	Expires() time.Time
}

// Job is a command and all processes that it starts.
type Job struct {
	Command, Env   []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Lease          Lease
	// TTL is how long the lease lasts after a renewal.
	TTL time.Duration
}

// JobEnd says why processes were stopped. It is 0 if all have ended by themselves.
type JobEnd int

const (
	// Signaled means that this program has received a signal, or that the context has ended.
	Signaled JobEnd = iota + 1
	// Expiring means that the lease was lost, or was about to expire.
	Expiring
	// LeftBehind means that the command has ended before its children.
	LeftBehind
)

// JobResult says how a job has ended.
type JobResult struct {
	// ExitCode is that of the command, if it has exited.
	ExitCode int
	Stopped  JobEnd
}

// Run returns when all processes of the job have ended. The error says that the command could
// not start, or that a signal has ended it.
func (j Job) Run(ctx context.Context) (JobResult, error) {
	signals := notify()
	defer signal.Stop(signals)
	// A lease that took long to get needs a renewal first.
	for ctx.Err() == nil {
		if stop, _ := j.remaining(); stop > j.TTL/5 {
			return j.run(ctx, signals)
		}
		if sleep.For(j.Lease.Context(), poll) != nil {
			return JobResult{Stopped: Expiring}, nil
		}
	}
	return JobResult{Stopped: Signaled}, nil
}

// remaining returns the times until SIGTERM and until SIGKILL, if the lease is not renewed.
func (j Job) remaining() (stop, kill time.Duration) {
	left := time.Until(j.Lease.Expires())
	return left - min(j.TTL/5, grace+time.Second), left - min(max(j.TTL/20, 5*poll), time.Second)
}

// notify catches the signals that stop a job. It leaves ignored ones alone, as under nohup.
func notify() chan os.Signal {
	signals := make(chan os.Signal, 4)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	return signals
}
