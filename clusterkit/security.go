package clusterkit

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
)

// anyNode connects to whichever process has the address, with TLS if there is a Token. It is
// for the protocols that check the other side themselves, and that must work with an old map.
type anyNode struct{ ck *ClusterKit }

// DialContext is like [net.Dialer.DialContext].
func (d anyNode) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := d.ck.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return d.ck.secure(ctx, conn, address)
}

// dial connects without TLS.
func (ck *ClusterKit) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.dialer.DialContext(ctx, network, address)
}

// dialNetwork connects over [Options.Network]. A fork sends nothing to the hosts of its original.
func (ck *ClusterKit) dialNetwork(ctx context.Context, network, address string) (net.Conn, error) {
	if addresses.IsErased(address) {
		return nil, errAddressErased
	}
	return ck.network.DialContext(ctx, network, address)
}

// secure adds TLS to a connection to another node, if there is a Token.
func (ck *ClusterKit) secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if ck.identity == nil {
		return conn, nil
	}
	secured, err := ck.identity.Connect(ctx, conn)
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return secured, nil
}

// FromNode reports whether another node has sent a request to the HTTP port of this one.
// It is false for the request of a client that [ClusterKit.Forward] has passed on. It is
// always true without a [Options.Token], because any client can then pretend to be a node.
func (ck *ClusterKit) FromNode(r *http.Request) bool {
	return ck.identity == nil || identity.PeerOf(r).Member != "" && r.Header.Get(forwardedHeader) == ""
}

// SecureHTTP prepares the server of an application with ExternalHTTP. The server must
// use the returned listener. With a [Options.Token], it accepts connections with and
// without TLS, so the handler decides what each client may do.
func (ck *ClusterKit) SecureHTTP(s *http.Server, l net.Listener) net.Listener {
	if ck.identity == nil {
		return l
	}
	inner := s.ConnContext
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if inner != nil {
			ctx = inner(ctx, c)
		}
		return identity.Remember(ctx, c)
	}
	if s.Handler != nil {
		s.Handler = ck.identity.Renew(s.Handler)
	}
	return ck.identity.Port(l)
}

// Secure returns a listener for another port of the application, on which clients need
// TLS. It needs a [Options.Token], and returns l without one.
func (ck *ClusterKit) Secure(l net.Listener) net.Listener {
	if ck.identity == nil {
		return l
	}
	return ck.identity.Clients(l)
}

// SetToken replaces the token while the node runs. It takes a list, separated by commas:
// the node proves its identity with the first token, and accepts nodes with any of them.
// So a token is replaced without an interruption in three steps, each on all nodes:
// "old,new", then "new,old", then "new". Connections that were opened with a token are
// closed when it leaves the list.
func (ck *ClusterKit) SetToken(tokens string) error {
	if ck.identity == nil {
		return fmt.Errorf("%w Token: this node was started without one: set it and restart all nodes", ErrOptions)
	}
	if err := ck.identity.SetTokens(tokens); err != nil {
		return fault.Option("Token", "%v", err)
	}
	return nil
}

// hosts returns the names and addresses by which clients may call this node.
func (s settings) hosts() []string {
	return s.hostNames.With(s.advertiseHTTP, s.HTTPAddr, "localhost", "127.0.0.1", "::1").With(slices.Sorted(maps.Values(s.Services))...)
}

// serves reports whether the sender of the request may use the endpoint.
func (ck *ClusterKit) serves(path string, r *http.Request) bool {
	switch {
	case ck.FromNode(r), path == "/livez", path == "/readyz":
		return true
	case path == httpapi.PathJoinHTTP, path == httpapi.PathAnnounceHTTP:
		return false
	case ck.identity.FromConsole(r):
		return true
	default:
		return ck.opts.ExternalHTTP || ck.opts.Insecure || addresses.IsLoopback(ck.opts.HTTPAddr)
	}
}

// speaksFor returns an error if a node has sent a request in the name of another one.
func (ck *ClusterKit) speaksFor(r *http.Request, server string) error {
	if sender := identity.PeerOf(r).Member; ck.identity != nil && sender != raftnode.NodeIDOf(server) {
		return httpapi.Error{Code: fault.CodeForbidden, Message: fmt.Sprintf("%s has sent a request of %s", sender, raftnode.NodeIDOf(server))}
	}
	return nil
}

// Authority returns the fingerprint of the certificate authority that all nodes derive from
// the [Options.Token], or "" without one.
func (ck *ClusterKit) Authority() string {
	if ck.identity == nil {
		return ""
	}
	return ck.identity.Authority().Fingerprint()
}
