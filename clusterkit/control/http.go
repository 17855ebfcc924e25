package control

import (
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// Handler returns the HTTP API of this node.
func (ck *Plane) Handler() http.Handler { return ck.api }

// NodePaths returns the paths at which nodes call each other, as patterns of [http.ServeMux].
func NodePaths() []string { return httpapi.NodePaths() }

// IsNodePath reports whether the path of a request is among [NodePaths].
func IsNodePath(path string) bool {
	return slices.ContainsFunc(NodePaths(), func(pattern string) bool {
		return path == pattern || strings.HasSuffix(pattern, "/") && strings.HasPrefix(path, pattern)
	})
}

// HandleFunc adds a route of the application to the HTTP port of this node, where other nodes reach it
// at [topology.Node.IP].
func (ck *Plane) HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request)) {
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
func (ck *Plane) handle(pattern string, check func(*http.Request) error, handler http.HandlerFunc) {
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

// EndPolls ends all requests that wait for a change of the map, now and in the future, so that a server
// can shut down without waiting for them: see [http.Server.RegisterOnShutdown].
func (ck *Plane) EndPolls() { ck.api.EndPolls() }

// OpenAPI returns the description of the endpoints of [Plane.Handler] in JSON.
func OpenAPI() []byte { return httpapi.OpenAPI }
