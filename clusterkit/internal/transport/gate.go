package transport

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Gate decides which callers may use the routes on the HTTP port of a node.
type Gate struct {
	// Keyring is nil without a Token.
	Keyring *identity.Keyring
	Map     func() *topology.Map
	// Hosts are the names of this node.
	Hosts   hostport.Names
	Origins *httpkit.TrustedOrigins
	// Loopback is set if HTTPAddr is a loopback address. The other two are options of the node.
	Loopback, ExternalHTTP, Insecure bool
}

// FromNode reports whether another node has sent a request in its own name.
func (g *Gate) FromNode(r *http.Request) bool {
	return g.Keyring == nil || identity.PeerOf(r).Member != "" && !IsForwarded(r)
}

var (
	errNeedsToken = httpapi.Error{Code: fault.CodeForbidden, Message: "only nodes and tools with the join token may do this: start them with the token, which kvctl reads from JOIN_TOKEN"}
	errForwarded  = httpapi.Error{Code: fault.CodeForbidden, Message: "a forwarded request cannot use the cluster API: give the application's route another path"}
)

const addHostName = "add the name to Options.HostNames"

// Check returns an error unless the sender of the request may use the endpoint of the cluster API. With
// a Token, a loopback address grants nothing, because a reverse proxy connects from there.
func (g *Gate) Check(path string, r *http.Request) error {
	isMonitoring := (path == "/health" || path == "/metrics") && (g.Loopback || g.ExternalHTTP)
	switch {
	case IsForwarded(r):
		return errForwarded
	case path == "/livez", path == "/readyz", identity.IsAdmitted(r):
		return nil
	case path == httpapi.PathJoinHTTP, path == httpapi.PathAnnounceHTTP:
		return g.CheckNode(r)
	case g.Keyring != nil && (g.FromNode(r) || g.Keyring.FromConsole(r)):
		return nil
	case g.Keyring != nil && !g.Insecure && !isMonitoring:
		return errNeedsToken
	case g.ExternalHTTP && !g.Loopback: // the application controls the access
		return nil
	default:
		return g.checkHost(r, addHostName)
	}
}

// CheckNode returns an error unless the sender of the request may use the routes for nodes.
func (g *Gate) CheckNode(r *http.Request) error {
	switch {
	case IsForwarded(r):
		return errForwarded
	case !g.FromNode(r):
		return errNeedsToken
	case g.isLocalOnly(r):
		return g.checkHost(r, addHostName)
	default:
		return nil
	}
}

// indirectHeaders show that a browser or a reverse proxy has sent a request.
var indirectHeaders = []string{"Origin", "Forwarded", "Via", "X-Forwarded-For", "X-Real-Ip"}

// CheckAdministrator returns an error unless the sender may read and write all data. It admits only
// senders that [Gate.CheckNode] admits, so neither the console token nor Insecure grants anything.
func (g *Gate) CheckAdministrator(r *http.Request) error {
	isIndirect := slices.ContainsFunc(indirectHeaders, func(name string) bool { return r.Header.Get(name) != "" })
	if g.Keyring == nil && (!g.isLocalOnly(r) || g.ExternalHTTP || isIndirect) {
		return httpapi.Error{Code: fault.CodeForbidden, Message: "without a token, only a local tool may use the data, and not with ExternalHTTP: set Options.Token on all nodes, and JOIN_TOKEN for kvctl"}
	}
	return g.CheckNode(r)
}

// CheckApplication returns an error for a request to the application's routes that a browser has sent
// for a page of another site.
func (g *Gate) CheckApplication(r *http.Request) error {
	if g.isLocalOnly(r) {
		if err := g.checkHost(r, "add its origin to Options.TrustedOrigins"); err != nil && !g.Origins.Hosts.Match(r.Host) {
			return err
		}
	}
	return g.Origins.Check(r)
}

// SpeaksFor returns an error if a node has sent a request in the name of another one.
func (g *Gate) SpeaksFor(r *http.Request, server string) error {
	if sender := identity.PeerOf(r).Member; g.Keyring != nil && sender != raftnode.NodeIDOf(server) {
		return httpapi.Error{Code: fault.CodeForbidden, Message: fmt.Sprintf("%s has sent a request of %s", sender, raftnode.NodeIDOf(server))}
	}
	return nil
}
