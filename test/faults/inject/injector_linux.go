//go:build amd64 || arm64

package inject

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Injector decides the file operations of the processes that were started with
// [Injector.Enter], and of their children.
type Injector struct {
	// calls is the set of calls for which decide returns a delay and an error.
	calls   string
	decide  func(Call) (time.Duration, syscall.Errno)
	program string
	// socket receives the filter of each new process.
	socket  *net.UnixConn
	closed  chan struct{}
	running sync.WaitGroup
}

// NewInjector returns an injector that calls decide before each operation. The operation
// runs if decide returns 0, and otherwise fails with that error. Calls for different
// processes are concurrent. The program must call [Launch].
func NewInjector(decide func(Call) syscall.Errno) (*Injector, error) {
	return newInjector(allCalls, func(c Call) (time.Duration, syscall.Errno) { return 0, decide(c) })
}

func newInjector(calls string, decide func(Call) (time.Duration, syscall.Errno)) (*Injector, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "filefault-")
	if err != nil {
		return nil, err
	}
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "socket")})
	if err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	in := &Injector{calls: calls, decide: decide, program: program, socket: socket, closed: make(chan struct{})}
	in.running.Go(in.accept)
	return in, nil
}

// Enter returns the start of a command line that runs the rest of it under the injector.
func (in *Injector) Enter() []string {
	return []string{in.program, launchArgument, in.socket.LocalAddr().String(), in.calls, "--"}
}

// Close stops the injector. End its processes first: all their file operations fail
// from now on.
func (in *Injector) Close() error {
	close(in.closed)
	err := in.socket.Close()
	in.running.Wait()
	return errors.Join(err, os.RemoveAll(filepath.Dir(in.socket.LocalAddr().String())))
}

func (in *Injector) accept() {
	for {
		control := make([]byte, unix.CmsgSpace(4))
		_, n, _, _, err := in.socket.ReadMsgUnix(make([]byte, 1), control)
		if err != nil {
			return
		}
		// A message without a descriptor has nothing to serve.
		messages, _ := unix.ParseSocketControlMessage(control[:n])
		for i := range messages {
			filters, _ := unix.ParseUnixRights(&messages[i])
			for _, filter := range filters {
				in.running.Go(func() { in.serve(filter) })
			}
		}
	}
}

// response is the kernel's struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     int64
	errno int32
	flags uint32
}

// serve answers the calls that a filter holds, until its last process has ended.
func (in *Injector) serve(filter int) {
	defer func() { _ = unix.Close(filter) }()
	var delayed sync.WaitGroup
	defer delayed.Wait()
	// This only makes the answers faster, and needs Linux 6.6.
	_ = unix.IoctlSetInt(filter, unix.SECCOMP_IOCTL_NOTIF_SET_FLAGS, unix.SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP)
	for in.awaitCall(filter) {
		var n notification
		if ioctl(filter, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)) != nil {
			continue // a signal has interrupted the call
		}
		r := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		var delay time.Duration
		if call := n.call(); filepath.IsAbs(call.Path) {
			var errno syscall.Errno
			if delay, errno = in.decide(call); errno != 0 {
				r.errno, r.flags = -int32(errno), 0
			}
		}
		if delay == 0 {
			r.send(filter)
			continue
		}
		delayed.Go(func() {
			select {
			case <-time.After(delay):
			case <-in.closed:
			}
			r.send(filter)
		})
	}
}

func (r response) send(filter int) {
	_ = ioctl(filter, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r)) // fails if the process was killed
}

// awaitCall returns false if there will be no further call, or the injector is closed.
func (in *Injector) awaitCall(filter int) bool {
	const pollMillis = 100
	for {
		select {
		case <-in.closed:
			return false
		default:
		}
		fds := []unix.PollFd{{Fd: int32(filter), Events: unix.POLLIN}}
		// A signal can also make the kernel report POLLERR.
		if _, err := unix.Poll(fds, pollMillis); err == nil && fds[0].Revents&(unix.POLLIN|unix.POLLHUP) != 0 {
			return fds[0].Revents&unix.POLLHUP == 0
		}
	}
}

func ioctl(fd int, request uintptr, argument unsafe.Pointer) error {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(argument))
		if errno == 0 {
			return nil
		}
		if errno != unix.EINTR {
			return fmt.Errorf("ioctl: %w", errno)
		}
	}
}
