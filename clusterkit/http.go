package clusterkit

import (
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// Handler returns the HTTP API of this node. GET /openapi.json describes it. The
// handler works as soon as [NewClusterKit] has returned, and can be mounted at the root
// of the application's own router. The application's server must then call
// [ClusterKit.EndPolls] when it shuts down.
//
// With a [Options.Token], the API serves only nodes, tools and consoles that have the token, unless
// [Options.Insecure] is set. Without one, an application with ExternalHTTP has to decide which clients
// may change the cluster. Its login must let other nodes reach [NodePaths]: /cluster/join,
// /cluster/announce, /health/detailed, /internal/calls and all paths below /clusterkit/.
//
// Requests that a web browser sends for a page of another site are always refused, except for GET,
// HEAD and OPTIONS. So are those for a host that may be a website: see [ClusterKit.IsForeignHost].
func (ck *ClusterKit) Handler() http.Handler { return ck.api }

// NodePaths returns the paths at which nodes call each other, as patterns of [http.ServeMux]. A login in
// front of [ClusterKit.Handler] must exempt them:
//
//	for _, path := range clusterkit.NodePaths() {
//		mux.Handle(path, ck.Handler())
//	}
//	mux.Handle("/", requireLogin(ck.Handler()))
//
// Only a [Options.Token] keeps clients from using these paths, which can read and write all data.
func NodePaths() []string { return httpapi.NodePaths() }

// IsNodePath reports whether the path of a request is among [NodePaths].
func IsNodePath(path string) bool {
	return slices.ContainsFunc(NodePaths(), func(pattern string) bool {
		return path == pattern || strings.HasSuffix(pattern, "/") && strings.HasPrefix(path, pattern)
	})
}

// HandleFunc adds a route of the application to the HTTP port of this node, where other
// nodes reach it at [Node.IP]. The pattern is one of [http.ServeMux], such as "GET
// /items/{id}". HandleFunc panics if ClusterKit already uses the path, or if the
// application has already added the pattern. The routes refuse pages of other sites, like
// those of [ClusterKit.Handler], except for [Options.TrustedOrigins]. [ClusterKit.Shutdown] waits
// for their running requests.
func (ck *ClusterKit) HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request)) {
	if handler == nil {
		panic("clusterkit: HandleFunc: the handler of " + pattern + " is nil")
	}
	ck.handle(pattern, ck.gate.CheckApplication, func(w http.ResponseWriter, r *http.Request) {
		if transport.IsForwarded(r) && !ck.HoldsLease() {
			transport.RefuseForwarded(w) // the handler could only answer with an error
			return
		}
		if !ck.opts.ExternalHTTP {
			r = httpkit.WithoutPrefix(r)
		}
		ck.requests.Serve(w, transport.RecordBody(r), handler)
	})
}

// handle adds a route that refuses a request if check fails.
func (ck *ClusterKit) handle(pattern string, check func(*http.Request) error, handler http.HandlerFunc) {
	if ck.api.Owns(pattern) {
		panic("clusterkit: HandleFunc: " + pattern + " is an endpoint of ClusterKit: choose another path")
	}
	ck.api.Application.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := check(r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		handler(w, r)
	})
	ck.api.Extended.Store(true)
}

// EndPolls ends all requests that wait for a change of the map, now and in the future,
// so that a server can shut down without waiting for them: see
// [http.Server.RegisterOnShutdown].
func (ck *ClusterKit) EndPolls() { ck.api.EndPolls() }

// OpenAPI returns the description of the endpoints of [ClusterKit.Handler] in JSON.
func OpenAPI() []byte { return httpapi.OpenAPI }
