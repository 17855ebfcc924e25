package task

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// conn is a socket whose task sleeps where a goroutine would block.
type conn struct {
	fd            int
	local, remote net.Addr
	task          atomic.Pointer[Task]
	// readable is false when all received data have been read.
	readable atomic.Bool
	// hungUp is when the peer has ended its input, and nil before that.
	hungUp atomic.Pointer[time.Time]

	mu                    sync.Mutex
	readUntil, writeUntil time.Time
	closed                bool
}

// duplicate returns another descriptor for a connection, or -1 if it has none.
func duplicate(c net.Conn) int {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return -1
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return -1
	}
	copied := -1 // also after an error of either call
	_ = raw.Control(func(fd uintptr) { copied, _ = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	return copied
}

// note records an event of epoll.
func (c *conn) note(events uint32) {
	const over = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR
	if events&over != 0 {
		c.hungUp.CompareAndSwap(nil, new(time.Now()))
	}
	if events&(unix.EPOLLIN|over) != 0 {
		c.readable.Store(true)
	}
}

func (c *conn) peerClosedAfter(t time.Time) bool {
	closed := c.hungUp.Load()
	return closed != nil && closed.After(t)
}

func (c *conn) wake() {
	if t := c.task.Load(); t != nil {
		t.Wake()
	}
}

// sleep waits for the next event, or returns an error if there is no time left for that.
func (c *conn) sleep(deadline *time.Time) error {
	c.mu.Lock()
	until := *deadline
	closed := c.closed
	c.mu.Unlock()
	switch {
	case closed:
		return net.ErrClosed
	case !until.IsZero() && time.Until(until) <= 0:
		return os.ErrDeadlineExceeded
	}
	c.task.Load().Sleep(until)
	return nil
}

// transfer reads or writes with a raw system call. An ordinary one would inform
// Go's scheduler, which is only useful for calls that may block.
func (c *conn) transfer(call uintptr, b []byte) (int, error) {
	for {
		n, _, errno := unix.RawSyscall(call, uintptr(c.fd), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
		if errno == 0 {
			return int(n), nil
		}
		if errno != unix.EINTR {
			return 0, errno
		}
	}
}

// Read reads at most once in a round, so that a fast sender does not keep the loop to itself.
func (c *conn) Read(b []byte) (int, error) {
	if c.readable.Load() {
		c.task.Load().Yield()
	}
	for len(b) > 0 {
		readable := c.readable.Swap(false)
		if !readable {
			if err := c.sleep(&c.readUntil); err != nil {
				return 0, err
			}
			continue
		}
		n, err := c.transfer(unix.SYS_READ, b)
		// The end of the input may have been reported together with these data.
		if n == len(b) || c.hungUp.Load() != nil {
			c.readable.Store(true)
		}
		if n == 0 && err == nil {
			return 0, io.EOF
		}
		if !errors.Is(err, unix.EAGAIN) {
			return n, err
		}
	}
	return 0, nil
}

// Write sends all of b, and sleeps while the socket is full.
func (c *conn) Write(b []byte) (int, error) {
	sent := 0
	for sent < len(b) {
		n, err := c.transfer(unix.SYS_WRITE, b[sent:])
		sent += n
		if errors.Is(err, unix.EAGAIN) {
			err = c.sleep(&c.writeUntil)
		}
		if err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// tryWriteParts sends as much as the socket of a loop takes at once, and returns how many bytes that was.
func tryWriteParts(socket net.Conn, parts [][]byte) int {
	c, ok := socket.(*conn)
	if !ok {
		return 0
	}
	n, _ := unix.Writev(c.fd, parts) // the write of the rest reports an error
	return max(0, n)
}

// Close shuts the socket down. Its descriptor stays until the task has ended.
func (c *conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	c.closed = true
	return unix.Shutdown(c.fd, unix.SHUT_RDWR)
}

func (c *conn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	_ = unix.Close(c.fd) // a socket loses no data by that
}

func (c *conn) setDeadline(deadline *time.Time, t time.Time) error {
	c.mu.Lock()
	earlier := deadline.IsZero() || t.Before(*deadline)
	*deadline = t
	c.mu.Unlock()
	if earlier {
		c.wake()
	}
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadline(&c.readUntil, t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(&c.writeUntil, t) }

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }
