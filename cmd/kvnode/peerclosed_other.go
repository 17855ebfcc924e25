//go:build !linux

package main

import "net"

// isClosedByPeer returns false, because only Linux reports the end of a connection behind unread data.
func isClosedByPeer(*net.TCPConn) bool { return false }
