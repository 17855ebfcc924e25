package main

import (
	"net"

	"golang.org/x/sys/unix"
)

// isClosedByPeer reports whether the peer has closed a connection, even if its data is still unread.
func isClosedByPeer(conn *net.TCPConn) bool {
	socket, err := conn.SyscallConn()
	if err != nil {
		return true
	}
	ready := 0
	_ = socket.Control(func(fd uintptr) { // after an error, the server finds out itself
		ready, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	})
	return ready > 0
}
