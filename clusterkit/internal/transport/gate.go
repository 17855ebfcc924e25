package transport

import (
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
)

// Gate decides which callers may use the HTTP API of a node.
type Gate struct {
	// Keyring is nil without a Token.
	Keyring *identity.Keyring
	// AdmitsClients is set if callers other than nodes may use the API.
	AdmitsClients bool
}

// FromNode reports whether another node has sent a request in its own name.
func (g *Gate) FromNode(r *http.Request) bool {
	return g.Keyring == nil || identity.PeerOf(r).Member != "" && !IsForwarded(r)
}

// Serves reports whether the sender of the request may use the endpoint.
func (g *Gate) Serves(path string, r *http.Request) bool {
	switch {
	case g.FromNode(r), path == "/livez", path == "/readyz":
		return true
	case path == httpapi.PathJoinHTTP, path == httpapi.PathAnnounceHTTP:
		return false
	case g.Keyring.FromConsole(r):
		return true
	default:
		return g.AdmitsClients
	}
}

// SpeaksFor returns an error if a node has sent a request in the name of another one.
func (g *Gate) SpeaksFor(r *http.Request, server string) error {
	if sender := identity.PeerOf(r).Member; g.Keyring != nil && sender != raftnode.NodeIDOf(server) {
		return httpapi.Error{Code: fault.CodeForbidden, Message: fmt.Sprintf("%s has sent a request of %s", sender, raftnode.NodeIDOf(server))}
	}
	return nil
}
