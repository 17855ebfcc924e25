package loop

import (
	"encoding/binary"
	"errors"
	"net"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// loop waits for sockets with epoll, and runs their tasks.
type loop struct {
	tasks *task.Group
	// alarm is an eventfd that interrupts the wait.
	epoll, alarm int

	mu    sync.Mutex
	conns map[int32]*conn
	// asleep is set while the loop must be woken for anything but a socket.
	asleep, stopping bool
}

func newLoop() (l *loop, err error) {
	l = &loop{conns: map[int32]*conn{}}
	l.tasks = task.NewGroup(l.wake)
	if l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, err
	}
	if l.alarm, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return nil, errors.Join(err, unix.Close(l.epoll))
	}
	if err := l.watch(l.alarm, unix.EPOLLIN); err != nil {
		return nil, errors.Join(err, unix.Close(l.epoll), unix.Close(l.alarm))
	}
	return l, nil
}

// watch registers a descriptor. epoll reports each change of its state once.
func (l *loop) watch(fd int, events uint32) error {
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events | unix.EPOLLET, Fd: int32(fd)})
}

// take returns nil if the loop cannot serve the connection.
func (l *loop) take(original net.Conn) (net.Conn, func(func(*task.Task))) {
	fd := duplicate(original)
	if fd < 0 {
		return nil, nil
	}
	c := &conn{fd: fd, local: original.LocalAddr(), remote: original.RemoteAddr()}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.watch(fd, unix.EPOLLIN|unix.EPOLLOUT|unix.EPOLLRDHUP) != nil {
		_ = unix.Close(fd)
		return nil, nil
	}
	original.Close() // Go's poller would process every event too
	l.conns[int32(fd)] = c
	return c, func(serve func(*task.Task)) {
		l.tasks.Go(func(t *task.Task) {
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
		_, _ = unix.Write(l.alarm, one[:]) // the counter is never read, and cannot overflow in practice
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
		events [256]unix.EpollEvent
		round  task.Round
		woken  []*conn
	)
	for flushed := false; ; flushed = l.tasks.Run(&round) {
		n := 0
		if flushed {
			n, _ = unix.EpollWait(l.epoll, events[:], 0) // with valid arguments, it can only be interrupted
			if _, ready := l.tasks.Len(); n <= 0 && ready == 0 {
				runtime.Gosched() // the goroutine that commits may need this processor
			}
		}
		if n <= 0 {
			timeout, ended := l.sleep()
			if ended {
				l.tasks.Close()
				_, _ = unix.Close(l.alarm), unix.Close(l.epoll)
				return
			}
			n, _ = unix.EpollWait(l.epoll, events[:], timeout)
		}
		l.mu.Lock()
		l.asleep = false
		for _, e := range events[:max(0, n)] {
			if c := l.conns[e.Fd]; c != nil {
				c.note(e.Events)
				woken = append(woken, c)
			}
		}
		l.mu.Unlock()
		for _, c := range woken {
			c.wake()
		}
		clear(woken)
		woken = woken[:0]
	}
}

// sleep returns the timeout for epoll, and whether the loop has ended.
func (l *loop) sleep() (timeout int, ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	live, ready := l.tasks.Len()
	ended = l.stopping && live == 0
	if l.asleep = ready == 0 && !ended; l.asleep {
		return -1, false
	}
	return 0, ended
}
