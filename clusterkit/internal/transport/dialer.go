// Package transport has the connections between nodes, and forwards requests over them.
//
//   - dialer.go opens connections, dns.go resolves their names, and identify.go checks who answers.
//   - ports.go listens, and gate.go decides which callers may use the HTTP API.
//   - forward.go passes the request of a client to a primary, and replay.go restores its body.
package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Network is clusterkit.Network.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Dialer opens all connections of a node.
type Dialer struct {
	*local.Node
	// Keyring is nil without a Token.
	Keyring *identity.Keyring
	// ExternalHTTP is the option of that name.
	ExternalHTTP bool
	// Network is Names, or else the network of the application. Names is then nil.
	Network Network
	Names   *dnscache.Cache
	// Links tracks the connections, and closes them after an outage.
	Links *links.Dialer
	// Unchecked calls whichever process has an HTTP address, see [Dialer.DialAny]. Its endpoints use the
	// lane [peer.Fresh], so it needs no Close.
	Unchecked *peer.Client

	// callsHTTP is set once the application has connected to the HTTP port of another node.
	callsHTTP atomic.Bool
}

// NewDialer returns the dialer of a node. keyring may be nil.
func NewDialer(node *local.Node, network Network, keyring *identity.Keyring, externalHTTP bool) *Dialer {
	d := &Dialer{Node: node, Keyring: keyring, ExternalHTTP: externalHTTP, Network: network}
	d.cacheNames()
	d.Links = links.NewDialer(d.dialNetwork)
	d.Unchecked = peer.NewClient(d.DialAny, nil)
	return d
}

// DialFunc lets a function of a [Dialer] serve as an interface with the method DialContext.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// DialContext calls the function.
func (f DialFunc) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return f(ctx, network, address)
}

// DialAny connects to whichever process has the address, with TLS if there is a Token. It is
// for the protocols that check the other side themselves, and that must work with an old map.
func (d *Dialer) DialAny(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := d.DialPlain(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return d.Secure(ctx, conn, address)
}

// DialPlain connects without TLS.
func (d *Dialer) DialPlain(ctx context.Context, network, address string) (net.Conn, error) {
	return d.Links.DialContext(ctx, network, address)
}

// ErrAddressErased is returned for a connection to a node that has not run in the fork yet.
var ErrAddressErased = errors.New("the node has no address since the cluster was forked: start it with a JoinAddr that names the other copies")

// dialNetwork connects over the network. A fork sends nothing to the hosts of its original.
func (d *Dialer) dialNetwork(ctx context.Context, network, address string) (net.Conn, error) {
	if raftnode.IsErased(address) {
		return nil, ErrAddressErased
	}
	return d.Network.DialContext(ctx, network, address)
}

// Secure adds TLS to a connection to another node, if there is a Token.
func (d *Dialer) Secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if d.Keyring == nil {
		return conn, nil
	}
	secured, err := d.Keyring.Connect(ctx, conn)
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return secured, nil
}
