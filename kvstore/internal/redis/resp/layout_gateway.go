package resp

import (
	"encoding/binary"
	"encoding/hex"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
)

// throughGateway reports whether the client comes from a default gateway of this machine.
func throughGateway(conn net.Conn) bool {
	remote, ok := conn.RemoteAddr().(*net.TCPAddr)
	return ok && !remote.IP.IsLoopback() && slices.ContainsFunc(gateways(), remote.IP.Equal)
}

// gateways returns the addresses of the default gateways. Only Linux has these files.
var gateways = sync.OnceValue(func() []net.IP {
	v4, _ := os.ReadFile("/proc/net/route")
	v6, _ := os.ReadFile("/proc/net/ipv6_route")
	return parseGateways(string(v4), string(v6))
})

// parseGateways returns the next hops of the default routes in the routing tables of Linux.
func parseGateways(v4, v6 string) (all []net.IP) {
	for line := range strings.Lines(v4) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[1] == "00000000" {
			if b, err := hex.DecodeString(fields[2]); err == nil && len(b) == net.IPv4len {
				all = append(all, binary.BigEndian.AppendUint32(nil, binary.LittleEndian.Uint32(b)))
			}
		}
	}
	for line := range strings.Lines(v6) {
		if fields := strings.Fields(line); len(fields) > 4 && fields[1] == "00" {
			if b, err := hex.DecodeString(fields[4]); err == nil && len(b) == net.IPv6len {
				all = append(all, b)
			}
		}
	}
	return slices.DeleteFunc(all, net.IP.IsUnspecified)
}
