package task

import (
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// loop waits for sockets with epoll, and runs their tasks.
//
// Invariants:
//   - conns has a connection from take until its task has ended. Its descriptor stays open that long,
//     so an event never reaches another connection with the same number.
//   - The loop waits for events only while asleep is set. It sets that only if no task is ready.
type loop struct {
	tasks *Scheduler
	epoll int
	// alarm is an eventfd that interrupts the wait.
	alarm   int
	sleeper *sleeper

	mu    sync.Mutex
	conns map[int32]*conn
	// asleep is set while the loop must be woken for anything but a socket.
	asleep   bool
	stopping bool
}

func newLoop() (l *loop, err error) {
	l = &loop{conns: map[int32]*conn{}}
	l.tasks = NewScheduler(l.wake)
	l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	l.alarm, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		return nil, errors.Join(err, unix.Close(l.epoll))
	}
	err = l.watch(l.alarm, unix.EPOLLIN)
	if err == nil {
		l.sleeper, err = newSleeper(l.epoll)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(l.epoll), unix.Close(l.alarm))
	}
	return l, nil
}

// watch registers a descriptor. epoll reports each change of its state once.
func (l *loop) watch(fd int, events uint32) error {
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events | unix.EPOLLET, Fd: int32(fd)})
}

// take returns nil if the loop cannot serve the connection.
func (l *loop) take(original net.Conn) (net.Conn, func(func(*Task))) {
	fd := duplicate(original)
	if fd < 0 {
		return nil, nil
	}
	c := &conn{fd: fd, local: original.LocalAddr(), remote: original.RemoteAddr()}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.watch(fd, unix.EPOLLIN|unix.EPOLLOUT|unix.EPOLLRDHUP); err != nil {
		_ = unix.Close(fd)
		return nil, nil
	}
	original.Close() // Go's poller would process every event too
	l.conns[int32(fd)] = c
	return c, func(serve func(*Task)) {
		l.tasks.Go(func(t *Task) {
			defer l.release(c)
			c.task.Store(t)
			serve(t)
		})
		l.wake()
	}
}

func (l *loop) release(c *conn) {
	l.mu.Lock()
	delete(l.conns, int32(c.fd))
	l.mu.Unlock()
	c.release()
}

func (l *loop) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.asleep {
		l.asleep = false
		var one [8]byte
		binary.NativeEndian.PutUint64(one[:], 1)
		// The counter is never read, and cannot overflow in practice. So the write neither fails nor blocks.
		_, _, _ = unix.RawSyscall(unix.SYS_WRITE, uintptr(l.alarm), uintptr(unsafe.Pointer(&one)), uintptr(len(one)))
	}
}

func (l *loop) stop() {
	l.mu.Lock()
	l.stopping = true
	l.mu.Unlock()
	l.wake()
}

// run runs rounds until the loop is stopped and its last task has ended.
func (l *loop) run() {
	var (
		buffer [256]unix.EpollEvent
		round  Round
		woken  []*conn
	)
	for {
		events, ended := l.poll(buffer[:])
		if ended {
			l.tasks.Close()
			l.sleeper.close()
			_ = unix.Close(l.alarm)
			_ = unix.Close(l.epoll)
			return
		}
		woken = l.note(events, woken[:0])
		for _, c := range woken {
			c.wake()
		}
		clear(woken)
		l.tasks.Run(&round)
	}
}

// poll returns the next events. It waits for them unless a task is ready.
func (l *loop) poll(buffer []unix.EpollEvent) (events []unix.EpollEvent, ended bool) {
	asleep, ended := l.sleep()
	if ended {
		return nil, true
	}
	if !asleep {
		return readyEvents(l.epoll, buffer), false
	}
	return l.sleeper.awaitEvents(buffer), false
}

// readyEvents returns the events that an epoll has now. It cannot block, so it does not tell the runtime
// of its system call. That would wake the runtime's monitor, see [doorbell].
func readyEvents(epoll int, buffer []unix.EpollEvent) []unix.EpollEvent {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(epoll), uintptr(unsafe.Pointer(&buffer[0])), uintptr(len(buffer)), 0, 0, 0)
	if errno != 0 { // with valid arguments, it can only be interrupted
		return nil
	}
	return buffer[:n]
}

// note records that the loop is awake, and passes events to their connections. It appends those to woken.
func (l *loop) note(events []unix.EpollEvent, woken []*conn) []*conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = false
	for _, e := range events {
		if c := l.conns[e.Fd]; c != nil {
			c.note(e.Events)
			woken = append(woken, c)
		}
	}
	return woken
}

// sleep reports whether the loop may sleep, and whether it has ended.
func (l *loop) sleep() (asleep, ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	live, ready := l.tasks.Len()
	ended = l.stopping && live == 0
	l.asleep = ready == 0 && !ended
	return l.asleep, ended
}
