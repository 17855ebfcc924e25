package freeport

import (
	"net"
	"sync"
)

// This file keeps the programs that start local nodes from choosing the same port. The TCP
// port of a node is free while the node is down, so a check of that port is not enough.

// claims keeps the sockets from being collected, which would close them.
var claims sync.Map

// Claim claims a loopback port until this process ends. It returns false if any process has claimed
// it. The claim is the UDP port with the same number.
func Claim(port int) bool {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
	if err != nil {
		return false
	}
	claims.Store(port, socket)
	return true
}
