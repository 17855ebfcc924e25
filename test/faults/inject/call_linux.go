//go:build amd64 || arm64

package inject

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// notification is the kernel's struct seccomp_notif: a system call that waits.
type notification struct {
	id     uint64
	thread uint32
	_      uint32
	number uint32
	_      uint32
	_      uint64
	args   [6]uint64
}

// systemCalls has the calls with which Go programs use files, and how each names its file.
var systemCalls = map[uint32]struct {
	op   Op
	path func(*notification) string
}{
	unix.SYS_OPENAT:     {Open, byName},
	unix.SYS_MKDIRAT:    {Create, byName},
	unix.SYS_READ:       {Read, byDescriptor},
	unix.SYS_PREAD64:    {Read, byDescriptor},
	unix.SYS_PREADV2:    {Read, byDescriptor},
	unix.SYS_GETDENTS64: {Read, byDescriptor},
	unix.SYS_WRITE:      {Write, byDescriptor},
	unix.SYS_PWRITE64:   {Write, byDescriptor},
	unix.SYS_PWRITEV2:   {Write, byDescriptor},
	unix.SYS_FSYNC:      {Sync, byDescriptor},
	unix.SYS_FDATASYNC:  {Sync, byDescriptor},
	unix.SYS_MSYNC:      {Sync, byAddress},
	unix.SYS_FTRUNCATE:  {Truncate, byDescriptor},
	unix.SYS_FALLOCATE:  {Truncate, byDescriptor},
	unix.SYS_MMAP:       {Map, func(n *notification) string { return n.file(n.args[4]) }},
	unix.SYS_RENAMEAT:   {Rename, byName},
	unix.SYS_RENAMEAT2:  {Rename, byName},
	unix.SYS_UNLINKAT:   {Remove, byName},
	unix.SYS_LINKAT:     {Rename, byName},
	unix.SYS_FSTAT:      {Stat, byDescriptor},
	unix.SYS_NEWFSTATAT: {Stat, byName},
	unix.SYS_STATFS:     {Stat, func(n *notification) string { return n.text(n.args[0]) }},
	unix.SYS_FLOCK:      {Lock, byDescriptor},
	unix.SYS_CLOSE:      {Close, byDescriptor},
}

// The sets of calls that a filter can hold.
const (
	allCalls   = "all"
	diskWrites = "disk-writes"
)

// holds reports whether the filter for a set holds a call of systemCalls. Sockets use write(2)
// too, so diskWrites omits it.
func holds(set string, number uint32) bool {
	op := systemCalls[number].op
	return set == allCalls || op == Sync || op == Write && number != unix.SYS_WRITE
}

// call decodes the notification. The path is absolute only if the call is about a file.
func (n *notification) call() Call {
	c := systemCalls[n.number]
	if c.op == Open && n.args[2]&unix.O_CREAT != 0 {
		c.op = Create
	}
	return Call{c.op, strings.TrimSuffix(c.path(n), " (deleted)")}
}

func byDescriptor(n *notification) string { return n.file(n.args[0]) }

func byName(n *notification) string {
	name := n.text(n.args[1])
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(n.file(n.args[0]), name)
}

func byAddress(n *notification) string {
	mappings, _ := os.ReadFile(fmt.Sprintf("/proc/%d/maps", n.thread)) // none if the process has ended
	for line := range strings.Lines(string(mappings)) {
		_, path, named := strings.Cut(line, " /")
		if !named {
			continue
		}
		var from, to uint64
		if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err == nil && from <= n.args[0] && n.args[0] < to {
			return "/" + strings.TrimSuffix(path, "\n")
		}
	}
	return ""
}

// file returns what a descriptor of the caller refers to, "" if it is not open.
func (n *notification) file(descriptor uint64) string {
	link := fmt.Sprintf("/proc/%d/fd/%d", n.thread, int32(descriptor))
	if int32(descriptor) == unix.AT_FDCWD {
		link = fmt.Sprintf("/proc/%d/cwd", n.thread)
	}
	path, _ := os.Readlink(link)
	return path
}

// text returns a string in the caller's memory, "" if the process has ended.
func (n *notification) text(address uint64) string {
	buf := make([]byte, unix.PathMax)
	local := []unix.Iovec{{Base: &buf[0], Len: unix.PathMax}}
	_, _ = unix.ProcessVMReadv(int(n.thread), local, []unix.RemoteIovec{{Base: uintptr(address), Len: len(buf)}}, 0)
	return unix.ByteSliceToString(buf)
}
