package clusterkit

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replay"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
)

// Handler returns the HTTP API of this node. GET /openapi.json describes it. The
// handler works as soon as [NewClusterKit] has returned, and can be mounted at the root
// of the application's own router. The application's server must then call
// [ClusterKit.EndPolls] when it shuts down.
//
// With ExternalHTTP, the handler accepts every request, so the application has to decide
// which clients may change the cluster. [ClusterKit.FromNode] recognizes other nodes,
// which call POST /cluster/join and /cluster/announce. Requests that a web browser sends
// for a page of another site are always refused, except for GET, HEAD and OPTIONS.
func (ck *ClusterKit) Handler() http.Handler { return ck.api.Router }

// HandleFunc adds a route of the application to the HTTP port of this node, where other
// nodes reach it at [Node.IP]. The pattern is one of [http.ServeMux], such as "GET
// /items/{id}". HandleFunc panics if ClusterKit already uses the path, or if the
// application has already added the pattern. The routes refuse pages of other sites, like
// those of [ClusterKit.Handler].
func (ck *ClusterKit) HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request)) {
	if handler == nil {
		panic("clusterkit: HandleFunc: the handler of " + pattern + " is nil")
	}
	if ck.api.Owns(pattern) {
		panic("clusterkit: HandleFunc: " + pattern + " is an endpoint of ClusterKit: choose another path")
	}
	ck.api.Application.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if transport.IsForwarded(r) && !ck.HoldsLease() {
			transport.RefuseForwarded(w) // the handler could only answer with an error
			return
		}
		handler(w, replay.Record(r))
	})
	ck.api.Extended.Store(true)
}

// EndPolls ends all requests that wait for a change of the map, now and in the future,
// so that a server can shut down without waiting for them: see
// [http.Server.RegisterOnShutdown].
func (ck *ClusterKit) EndPolls() { ck.api.EndPolls() }

// OpenAPI returns the description of the endpoints of [ClusterKit.Handler] in JSON.
func OpenAPI() []byte { return httpapi.OpenAPI }
