//go:build amd64 || arm64

package inject

import (
	"fmt"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

const launchArgument = "-filefault-launch"

// With WAIT_KILLABLE_RECV, a signal cannot restart a call that has been decided.
const filterFlags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV

// LacksForFileFaults returns why this machine cannot inject faults, "" if it can.
func LacksForFileFaults() string {
	// A kernel that knows the flags complains about the missing filter.
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, filterFlags, 0); errno != unix.EFAULT {
		return fmt.Sprintf("seccomp notifications of Linux 5.19 are not available: %v", errno)
	}
	return ""
}

func launching() bool { return len(os.Args) > 5 && os.Args[1] == launchArgument }

// The filter and the death signal belong to the thread that calls Exec. That must be the first
// thread, because a tracer of the process follows no other.
func init() {
	if launching() {
		runtime.LockOSThread()
	}
}

// Launch replaces this process by the rest of its command line, if that begins with
// [Injector.Enter]. Otherwise it returns nil. Call it first in main or TestMain.
func Launch() error {
	if !launching() {
		return nil
	}
	injector, calls, command := os.Args[2], os.Args[3], os.Args[5:]
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		err = unix.Connect(socket, &unix.SockaddrUnix{Name: injector})
	}
	if err != nil {
		return fmt.Errorf("filefault: connect to the injector: %w", err)
	}
	for option, value := range map[int]uintptr{unix.PR_SET_NO_NEW_PRIVS: 1, unix.PR_SET_PDEATHSIG: uintptr(unix.SIGKILL)} {
		if err := unix.Prctl(option, value, 0, 0, 0); err != nil {
			return fmt.Errorf("filefault: prctl: %w", err)
		}
	}
	return launch(socket, calls, command)
}

// launch installs the filter, sends it to the injector and runs the command.
func launch(socket int, calls string, command []string) error {
	// Until the injector has the filter, a call of the Go runtime on this thread could
	// hang. So everything is allocated before, and both system calls are raw.
	code := filterCode(calls)
	program := unix.SockFprog{Len: uint16(len(code)), Filter: &code[0]}
	rights := unix.UnixRights(0)
	message := unix.Msghdr{Control: &rights[0], Controllen: uint64(len(rights))}
	descriptor := (*int32)(unsafe.Pointer(&rights[unix.CmsgLen(0)]))

	filter, _, errno := unix.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, filterFlags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return fmt.Errorf("filefault: install the filter: %w", errno)
	}
	*descriptor = int32(filter)
	if _, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(socket), uintptr(unsafe.Pointer(&message)), 0); errno != 0 {
		unix.Exit(1) // the injector is closed, and writing an error would hang
	}
	return fmt.Errorf("filefault: run %s: %w", command[0], unix.Exec(command[0], command, os.Environ()))
}

// filterCode returns a BPF program that holds a set of calls.
func filterCode(calls string) []unix.SockFilter {
	code := []unix.SockFilter{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}} // the number of the call
	for number := range systemCalls {
		if !holds(calls, number) {
			continue
		}
		code = append(code,
			unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: number, Jf: 1},
			unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF})
	}
	return append(code, unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW})
}
