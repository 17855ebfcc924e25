//go:build linux || darwin

package keys

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// order is a message to the guard. Each one replaces the one before.
type order struct {
	// StopAt and KillAt are the times of SIGTERM and SIGKILL, on the clock of [now].
	StopAt, KillAt time.Duration
	// Stop is set if the job has to stop now.
	Stop JobEnd
	// Interrupts counts SIGINT, which is Ctrl-C.
	Interrupts int
}

// report is the guard's only message. It means that all processes have ended.
type report struct {
	JobResult
	Failure string
}

// now reads a clock that all processes share, and that is never set.
func now() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(clock, &t) // the clock exists
	return time.Duration(t.Nano())
}

// run runs the command under a guard.
func (j Job) run(ctx context.Context, signals <-chan os.Signal) (JobResult, error) {
	// If the guard is killed, this process inherits the job.
	inherited := newFamily()
	guard, conn, err := j.startGuard()
	if err != nil {
		return JobResult{}, fmt.Errorf("start the process that guards the job: %w", err)
	}
	defer func() { _ = conn.Close() }()
	var r report
	reported := make(chan error)
	go func() { reported <- json.NewDecoder(conn).Decode(&r) }()
	stop, err := j.direct(ctx, signals, json.NewEncoder(conn), reported)
	if err != nil {
		for inherited.kill() {
			<-time.After(poll)
		}
		return JobResult{Stopped: stop}, fmt.Errorf("the job was killed, because the process that guards it has ended: %w", cmp.Or(guard.Wait(), err))
	}
	if err = guard.Wait(); r.Failure != "" {
		// A signal to the process group can end the command before the guard has its order.
		r.Stopped, err = cmp.Or(stop, r.Stopped), errors.New(r.Failure)
	}
	return r.JobResult, err
}

// startGuard returns the guard and the connection to it.
func (j Job) startGuard() (*exec.Cmd, *os.File, error) {
	program, err := executable()
	if err != nil {
		return nil, nil, err
	}
	// The guard inherits its end under the same number. ExtraFiles would replace descriptor 3,
	// which the user may have opened for the command.
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = syscall.Close(ends[1]) }()
	syscall.CloseOnExec(ends[0])
	conn := os.NewFile(uintptr(ends[0]), guardName)
	guard := &exec.Cmd{
		Path: program, Args: append([]string{guardName}, j.Command...),
		Env:   append(slices.Clone(j.Env), fmt.Sprintf("%s=%d", guardVariable, ends[1])),
		Stdin: j.Stdin, Stdout: j.Stdout, Stderr: j.Stderr, WaitDelay: grace,
	}
	if err := guard.Start(); err != nil {
		return nil, nil, errors.Join(err, conn.Close())
	}
	return guard, conn, nil
}

// direct sends orders until the guard has reported. It returns why it has ordered a stop.
func (j Job) direct(ctx context.Context, signals <-chan os.Signal, guard *json.Encoder, reported <-chan error) (JobEnd, error) {
	var o, sent order
	var expires time.Time
	for {
		if e := j.Lease.Expires(); !e.Equal(expires) {
			t := now()
			stop, kill := j.remaining()
			expires, o.StopAt, o.KillAt = e, t+stop, t+kill
		}
		if o != sent {
			_ = guard.Encode(o) // if the guard has ended, reading its report fails too
			sent = o
		}
		select {
		case err := <-reported:
			return o.Stop, err
		case s := <-signals:
			if o.Stop = cmp.Or(o.Stop, Signaled); s == os.Interrupt {
				o.Interrupts++
			}
		case <-time.After(poll):
			if j.Lease.Context().Err() != nil {
				o.Stop = cmp.Or(o.Stop, Expiring)
			} else if ctx.Err() != nil && len(signals) == 0 {
				o.Stop = cmp.Or(o.Stop, Signaled)
			}
		}
	}
}
