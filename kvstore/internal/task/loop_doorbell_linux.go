package task

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// doorbell lets a loop wait for its events without a thread.
//
// A goroutine that blocks in epoll keeps its processor, on which the goroutines that it has just woken
// are queued. It also makes the runtime's monitor wake up to check on it. Waiting in Go's own poller
// has neither cost.
//
// Go's poller cannot watch the loop's epoll itself, because it would then process every event of a busy
// loop too. So it watches a second epoll, which reports the first only once after each call of wait.
type doorbell struct {
	// watched is the loop's epoll, and epoll the second one. file owns that.
	watched int
	epoll   int
	file    *os.File
	poller  syscall.RawConn
	// onPoll is the method poll, bound once to save an allocation for each wait.
	onPoll func(uintptr) bool
	// armed is set once the current wait has called arm, and armErr is the result.
	armed  bool
	armErr error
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
	d.onPoll = d.poll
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
	d.armed = false
	if err := d.poller.Read(d.onPoll); err != nil {
		return err
	}
	return d.armErr
}

// poll reports whether the wait is over. Go's poller calls it at once, and then after each event. The first
// call arms the doorbell. It must also look for events, because the poller has discarded those from before,
// and the kernel does not report an event again that is still queued.
func (d *doorbell) poll(uintptr) (done bool) {
	if !d.armed {
		d.armed = true
		d.armErr = d.arm(unix.EPOLL_CTL_MOD)
	}
	if d.armErr != nil {
		return true
	}
	var events [1]unix.EpollEvent
	return len(readyEvents(d.epoll, events[:])) > 0
}

func (d *doorbell) close() { _ = d.file.Close() }
