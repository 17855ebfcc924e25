package machine

import (
	"context"
	"net"
	"time"
)

// This file is the network of the machine. It is the default of Network in the options of
// clusterkit, and the only place where a node opens sockets.

// keepAlive is the interval of the probes that detect a dead peer.
const keepAlive = 5 * time.Second

// TCP listens and dials with the operating system. Names are resolved at each dial.
type TCP struct{}

// Listen is [net.Listen].
func (TCP) Listen(network, address string) (net.Listener, error) {
	return net.Listen(network, address)
}

// DialContext is like [net.Dialer.DialContext].
func (TCP) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{KeepAlive: keepAlive}
	return dialer.DialContext(ctx, network, address)
}

// LookupHost is like [net.Resolver.LookupHost].
func (TCP) LookupHost(ctx context.Context, host string) ([]string, error) {
	return net.DefaultResolver.LookupHost(ctx, host)
}
