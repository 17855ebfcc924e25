package transport

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
)

// An attacker can let the name of a website point to a node, which is called DNS rebinding. A browser
// that opens the website then sends requests to the node, and the page can read the answers. Only the
// header Host shows that.

// privateDomains can never belong to a website.
var privateDomains = []string{".localhost", ".local", ".internal", ".svc", ".lan", ".test"}

// mayBeWebsite reports whether a host name may belong to a website, and not to one of the nodes.
func mayBeWebsite(host string, nodes []topology.Node) bool {
	name := hostport.Canonical(host)
	return strings.Contains(name, ".") && net.ParseIP(name) == nil &&
		!slices.ContainsFunc(privateDomains, func(domain string) bool { return strings.HasSuffix(name, domain) }) &&
		!slices.ContainsFunc(nodes, func(n topology.Node) bool { return hostport.Canonical(n.IP) == name })
}

// IsForeignHost is clusterkit.ClusterKit.IsForeignHost.
func (g *Gate) IsForeignHost(host string) bool {
	var nodes []topology.Node
	if m := g.Map(); m != nil {
		nodes = m.Nodes
	}
	return mayBeWebsite(host, nodes) && !g.Hosts.Match(host)
}

// checkHost accepts any host in a request that has not come through a server, such as that of a test.
func (g *Gate) checkHost(r *http.Request, fix string) error {
	if r.Context().Value(http.LocalAddrContextKey) == nil || !g.IsForeignHost(r.Host) {
		return nil
	}
	return httpapi.Error{Code: fault.CodeForbidden, Message: fmt.Sprintf("header Host: %.200q is not a name of this cluster: use the address of a node, or %s", r.Host, fix)}
}

// isLocalOnly reports whether only the loopback interface protects the port on which a request has
// arrived. The application's own server may also listen on other interfaces than HTTPAddr says.
func (g *Gate) isLocalOnly(r *http.Request) bool {
	local, _ := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return g.Keyring == nil && g.Loopback && local != nil && local.IP.IsLoopback()
}
