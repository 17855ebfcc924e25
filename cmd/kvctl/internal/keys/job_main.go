//go:build linux || darwin

package keys

import (
	"encoding/json"
	"os"
	"strconv"
	"syscall"
)

const (
	// guardName does not contain "kvctl", so that the guard survives a kill by that name.
	guardName = "lock-guard"
	// guardVariable has the descriptor of the guard's connection.
	guardVariable = "KVCTL_GUARD"
)

// init is the main function of a guard. It runs on the main thread, whose end is the signal
// for the kernel to kill the command.
func init() {
	fd, err := strconv.Atoi(os.Getenv(guardVariable))
	if err != nil || len(os.Args) < 2 || os.Args[0] != guardName {
		return
	}
	_ = os.Unsetenv(guardVariable)
	_ = os.WriteFile("/proc/self/comm", []byte(guardName), 0) // the name in ps, on Linux
	syscall.CloseOnExec(fd)
	conn, orders := os.NewFile(uintptr(fd), "kvctl"), make(chan order)
	go func() {
		defer close(orders)
		var o order
		for in := json.NewDecoder(conn); in.Decode(&o) == nil; {
			orders <- o
		}
	}()
	_ = json.NewEncoder(conn).Encode(runGuard(os.Args[1:], orders)) // kvctl may have been killed
	os.Exit(0)
}
