// Package tcp is the network of the machine. It is the default of Network in the options of
// clusterkit, and the only place where a node opens sockets.
package tcp

import (
	"context"
	"net"
	"time"
)

// keepAlive is the interval of the probes that detect a dead peer.
const keepAlive = 5 * time.Second

// Network listens and dials with the operating system. Names are resolved at each dial.
type Network struct{}

// Listen is [net.Listen].
func (Network) Listen(network, address string) (net.Listener, error) {
	return net.Listen(network, address)
}

// DialContext is like [net.Dialer.DialContext].
func (Network) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: keepAlive}
	return dialer.DialContext(ctx, network, address)
}

// LookupHost is like [net.Resolver.LookupHost].
func (Network) LookupHost(ctx context.Context, host string) ([]string, error) {
	return net.DefaultResolver.LookupHost(ctx, host)
}
