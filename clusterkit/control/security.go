package control

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/fault"
)

// FromNode reports whether another node has sent a request to the HTTP port of this one.
func (ck *Plane) FromNode(r *http.Request) bool { return ck.gate.FromNode(r) }

// IsForeignHost reports whether the header Host of a request may name a website, and not this cluster.
// A page can reach a node on loopback or in a private network under such a name, by DNS rebinding.
// It is false for [Options.HostNames], the hosts of the nodes, IP addresses, names without a dot, and
// names below .localhost, .local, .internal, .svc, .lan and .test.
//
// The cluster API refuses a foreign host from clients without the token. The routes of
// [Plane.HandleFunc] do so on a loopback address without a Token.
func (ck *Plane) IsForeignHost(host string) bool { return ck.gate.IsForeignHost(host) }

// SecureHTTP prepares the server of an application with ExternalHTTP.
func (ck *Plane) SecureHTTP(s *http.Server, l net.Listener) net.Listener {
	return ck.ports.SecureHTTP(s, l)
}

// Secure returns a listener for another port of the application, on which clients need TLS.
func (ck *Plane) Secure(l net.Listener) net.Listener {
	if ck.dialer.Keyring == nil {
		return l
	}
	return ck.dialer.Keyring.Clients(l)
}

// SetToken replaces the token while the node runs.
func (ck *Plane) SetToken(tokens string) error {
	if ck.dialer.Keyring == nil {
		return fmt.Errorf("%w Token: this node was started without one: set it and restart all nodes", fault.ErrOptions)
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
func (ck *Plane) Authority() string {
	if ck.dialer.Keyring == nil {
		return ""
	}
	return ck.dialer.Keyring.Authority().Fingerprint()
}
