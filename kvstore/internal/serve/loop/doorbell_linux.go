package loop

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// doorbell lets a loop wait for its events without a thread.
//
// While a goroutine blocks in a system call, Go's runtime wakes up about fifty times to check on it.
// On a quiet node, that costs ten times as much as the command that has woken the loop. A goroutine
// that waits in Go's own poller causes no such checks.
//
// Go's poller cannot watch the loop's epoll itself, because it would then process every event of a busy
// loop too. So it watches a second epoll, which reports the first only once after each call of wait.
type doorbell struct {
	// watched is the loop's epoll, and epoll the second one. file owns that.
	watched int
	epoll   int
	file    *os.File
	poller  syscall.RawConn
}

func newDoorbell(watched int) (*doorbell, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	if err := unix.SetNonblock(epoll, true); err != nil { // only then does Go's poller watch it
		return nil, errors.Join(err, unix.Close(epoll))
	}
	d := &doorbell{watched: watched, epoll: epoll, file: os.NewFile(uintptr(epoll), "doorbell")}
	d.poller, err = d.file.SyscallConn()
	if err == nil {
		err = d.arm(unix.EPOLL_CTL_ADD)
	}
	if err != nil {
		return nil, errors.Join(err, d.file.Close())
	}
	return d, nil
}

// arm makes the second epoll report the next events of the loop, or those that it has already.
func (d *doorbell) arm(operation int) error {
	return unix.EpollCtl(d.epoll, operation, d.watched, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLONESHOT})
}

// wait returns when the loop has events. After an error, it has not waited.
func (d *doorbell) wait() error {
	if err := d.arm(unix.EPOLL_CTL_MOD); err != nil {
		return err
	}
	return d.poller.Read(func(uintptr) (hasRung bool) {
		var events [1]unix.EpollEvent
		return len(readyEvents(d.epoll, events[:])) > 0
	})
}

func (d *doorbell) close() { _ = d.file.Close() }
