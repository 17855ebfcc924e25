package localcluster

import "syscall"

// procAttr keeps the terminal's Ctrl-C from the nodes, and ends them when this
// process dies. The kernel ends them as soon as the thread that started them
// ends. Go ends a thread only if a goroutine is locked to it, which never
// happens here.
func procAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
