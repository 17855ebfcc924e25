package raftnode

import (
	"net"
	"strings"
)

// EraseAddress returns an address at which no node can listen. It keeps the host, because nodes
// on loopback addresses and nodes on other addresses refuse each other.
func EraseAddress(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(host, "0")
}

// IsErased reports whether the address is a result of [EraseAddress].
func IsErased(addr string) bool { return strings.HasSuffix(addr, ":0") }
