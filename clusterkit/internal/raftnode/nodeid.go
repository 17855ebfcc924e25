package raftnode

import (
	"net"
	"regexp"
)

// NodeIDPattern matches the IDs that nodes can have.
var NodeIDPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// IsWildcard reports whether a node can listen on the host, but not be reached there.
func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsUnspecified()
}
