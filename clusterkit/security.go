package clusterkit

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// FromNode reports whether another node has sent a request to the HTTP port of this one.
// It is false for the request of a client that [ClusterKit.Forward] has passed on. It is
// always true without a [Options.Token], because any client can then pretend to be a node.
func (ck *ClusterKit) FromNode(r *http.Request) bool { return ck.gate.FromNode(r) }

// IsForeignHost reports whether the header Host of a request may name a website, and not this cluster.
// A page can reach a node on loopback or in a private network under such a name, by DNS rebinding.
// It is false for [Options.HostNames], the hosts of the nodes, IP addresses, names without a dot, and
// names below .localhost, .local, .internal, .svc, .lan and .test.
//
// The cluster API refuses a foreign host from clients without the token. The routes of
// [ClusterKit.HandleFunc] do so on a loopback address without a Token.
func (ck *ClusterKit) IsForeignHost(host string) bool { return ck.gate.IsForeignHost(host) }

// SecureHTTP prepares the server of an application with ExternalHTTP. The server must
// use the returned listener. With a [Options.Token], it accepts connections with and
// without TLS, so the application's handlers decide what each client may do.
func (ck *ClusterKit) SecureHTTP(s *http.Server, l net.Listener) net.Listener {
	return ck.ports.SecureHTTP(s, l)
}

// Secure returns a listener for another port of the application, on which clients need
// TLS. It needs a [Options.Token], and returns l without one.
func (ck *ClusterKit) Secure(l net.Listener) net.Listener {
	if ck.dialer.Keyring == nil {
		return l
	}
	return ck.dialer.Keyring.Clients(l)
}

// SetToken replaces the token while the node runs. It takes a list, separated by commas:
// the node proves its identity with the first token, and accepts nodes with any of them.
// So a token is replaced without an interruption in three steps, each on all nodes:
// "old,new", then "new,old", then "new". Connections that were opened with a token are
// closed when it leaves the list.
func (ck *ClusterKit) SetToken(tokens string) error {
	if ck.dialer.Keyring == nil {
		return fmt.Errorf("%w Token: this node was started without one: set it and restart all nodes", ErrOptions)
	}
	if err := ck.dialer.Keyring.SetTokens(tokens); err != nil {
		return fault.Option("Token", "%v", err)
	}
	return nil
}

// hosts returns the names and addresses by which clients may call this node.
func (s settings) hosts() []string {
	return s.hostNames.With(s.advertiseHTTP, s.HTTPAddr, "localhost", "127.0.0.1", "::1").With(slices.Sorted(maps.Values(s.Services))...)
}

// Authority returns the fingerprint of the certificate authority that all nodes derive from
// the [Options.Token], or "" without one.
func (ck *ClusterKit) Authority() string {
	if ck.dialer.Keyring == nil {
		return ""
	}
	return ck.dialer.Keyring.Authority().Fingerprint()
}
