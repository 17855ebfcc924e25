package localcluster

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"

	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

// Free ports are below the range that kernels use for outgoing connections.
// Otherwise such a connection could take the port of a killed node before the
// node restarts.
const (
	lowestPort   = 15000
	highestPort  = 32000
	portAttempts = 1000
)

// holdPort listens on the loopback port first+i, or on a free port if first is
// 0.
func holdPort(first, i int) (net.Listener, error) {
	if first != 0 {
		l, err := listen(first + i)
		if err != nil {
			return nil, fmt.Errorf("port %d is not available, use other ports, or 0 for free ones: %w", first+i, err)
		}
		return l, nil
	}
	var err error
	for range portAttempts {
		port := lowestPort + rand.IntN(highestPort-lowestPort)
		if !freeport.Claim(port) {
			continue
		}
		var l net.Listener
		if l, err = listen(port); err == nil {
			return l, nil
		}
	}
	return nil, fmt.Errorf("no free port between %d and %d: %w", lowestPort, highestPort, err)
}

func listen(port int) (net.Listener, error) {
	return net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
}
