package raftnode

import "net"

// IsLoopback reports whether host:port can be reached from its own host only.
func IsLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	return err == nil && (host == "localhost" || net.ParseIP(host).IsLoopback())
}
