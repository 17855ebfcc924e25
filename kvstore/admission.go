package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/console/webpage"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// admit decides whether the sender of a request may do what it asks for. Other nodes may
// do everything, because the node that has received a client's request has already
// checked it. It logs all changes of the cluster and its users.
func (n *Node) admit(next http.Handler) http.Handler {
	browsers := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case r.Header.Get(protocol.ForwardedHeader) != "":
			rest.Fail(w, api.Errorf(api.CodeForbidden, "a forwarded request cannot use the API of the store: give the application's route another path"))
			return
		case path == "/livez", path == "/readyz", path == "/", strings.HasPrefix(path, webpage.Path):
			next.ServeHTTP(w, r)
			return
		case strings.HasPrefix(path, engine.Path), path == "/cluster/join", path == "/cluster/announce":
			// On loopback, a web page in a browser can also connect.
			switch {
			case !n.ck.FromNode(r), hasToken(r):
				rest.Fail(w, api.Errorf(api.CodeForbidden, "only nodes of this cluster may do this: start the node with its JOIN_TOKEN"))
			case n.loopback && identity.PeerOf(r).Member == "" && n.isForeign(r.Host):
				rest.Fail(w, errHost(r.Host))
			default:
				next.ServeHTTP(w, r)
			}
			return
		}
		ours := n.fromConsole(w, r)
		if ours && r.Method == http.MethodOptions {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		sender, session, err := n.identify(r)
		declared := n.routes.Find(r)
		role := neededRole(declared, r)
		if err == nil {
			err = session.Check(role)
		}
		if err == nil && coversAllKeys(declared, r) {
			err = session.CheckPrefix(role, kvwire.AllDatabases, nil)
		}
		if foreign := browsers.Check(r); err == nil && foreign != nil && !ours {
			err = api.Errorf(api.CodeForbidden, "%v: a browser sent this request for a page of another site", foreign)
		}
		if role.Includes(api.RoleOperator) {
			answer := &httpkit.Recorder{ResponseWriter: w}
			w = answer
			defer func() {
				n.log.Info("administration", "by", sender, "from", r.RemoteAddr, "request", fmt.Sprintf("%s %.200s", r.Method, r.URL.Path), "status", answer.Status)
			}()
		}
		if err != nil {
			rest.Fail(w, err)
			return
		}
		if ours { // later checks do not know the nodes
			r = r.Clone(r.Context())
			r.Header.Del("Origin")
			r.Header.Del("Sec-Fetch-Site")
		}
		if session != nil {
			n.serveUser(w, r, declared, session, next)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// fromConsole reports whether the console has sent the request that was loaded from another
// node. It allows the browser to show the answer to the console. The console knows the other
// nodes by their addresses, or as other ports of this machine, if they are in containers.
func (n *Node) fromConsole(w http.ResponseWriter, r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	m := n.ck.Map()
	if err != nil || origin.Host == "" || m == nil {
		return false
	}
	port := cmp.Or(origin.Port(), map[string]string{"http": "80", "https": "443"}[origin.Scheme])
	from, here := hostport.Canonical(origin.Host), hostport.Canonical(r.Host)
	onThisMachine := from == here && (here == "localhost" || net.ParseIP(here).IsLoopback() || n.hostNames.Match(here))
	if !slices.ContainsFunc(m.Nodes, func(known clusterkit.Node) bool {
		_, knownPort, _ := net.SplitHostPort(known.IP)
		return port == knownPort && (from == hostport.Canonical(known.IP) || onThisMachine)
	}) {
		return false
	}
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
	h.Set("Access-Control-Allow-Headers", "Authorization, "+kvwire.HeaderAPIVersion)
	h.Set("Access-Control-Allow-Methods", "GET, POST, PUT, DELETE")
	h.Set("Access-Control-Expose-Headers", "Clusterkit-Version, Clusterkit-TTL")
	h.Add("Vary", "Origin")
	return true
}

// identify returns the name of the sender, and its session. Senders without a session have all
// permissions. A sender that presents a token has those of its user, even on an anonymous node.
func (n *Node) identify(r *http.Request) (sender string, session *access.Session, err error) {
	peer := identity.PeerOf(r)
	switch {
	case peer.Member != "" && !hasToken(r):
		return peer.Member, nil, nil
	case n.anonymous && n.ck.Map() != nil && n.isForeign(r.Host):
		return "anonymous", nil, errHost(r.Host)
	case n.anonymous && !hasToken(r):
		return "anonymous", nil, nil
	case !n.anonymous && !peer.Secure:
		return "unknown", nil, api.Errorf(api.CodeUnauthenticated, "this cluster only accepts users with a token, which must not be sent without TLS: use https")
	}
	if session, err = n.users.FromRequest(r); err != nil {
		if errors.Is(err, api.ErrUnavailable) && n.ck.Map() == nil { // it knows no users yet
			err = route.ErrNoMap(n.ck)
		}
		return "unknown", nil, err
	}
	return session.User().Name, session, nil
}

// checkApplicationHost protects the application's routes on a port that only the loopback interface protects.
func (n *Node) checkApplicationHost(r *http.Request) error {
	if n.loopback && n.anonymous && n.isForeign(r.Host) && !n.application.origins.Hosts.Match(r.Host) {
		return errHost(r.Host)
	}
	return nil
}

func hasToken(r *http.Request) bool { return r.Header.Get("Authorization") != "" }

func errHost(host string) error {
	return api.Errorf(api.CodeForbidden, "header Host: %q is not a name of this cluster: use the address of a node, or add the name to HOST_NAMES", host)
}

// neededRole returns the role that a request needs. The paths that it names are those of clusterkit,
// which declares no routes. Requests for keys are checked further when they are executed.
func neededRole(declared *rest.Route, r *http.Request) api.Role {
	path := r.URL.Path
	switch {
	case declared.Role != "":
		return declared.Role
	case strings.HasPrefix(path, "/metadata"), strings.HasPrefix(path, diagnostic.Path):
		return api.RoleAdmin
	case httpkit.IsRead(r):
		return api.RoleReadOnly
	case path == kvwire.PathMinEpoch: // it is part of a restore
		return api.RoleReadWrite
	case strings.HasSuffix(path, "/accept-data-loss"):
		return api.RoleAdmin
	default:
		return api.RoleOperator
	}
}

// coversAllKeys reports whether a request needs its role for all keys in all databases.
func coversAllKeys(declared *rest.Route, r *http.Request) bool {
	return declared.AllKeys || r.URL.Path == kvwire.PathMinEpoch
}
