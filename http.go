package clusterkit

import (
	"context"
	"net"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/control"
)

// Handler returns the HTTP API of this node. GET /openapi.json describes it. The
// handler works as soon as [NewClusterKit] has returned, and can be mounted at the root
// of the application's own router. The application's server must then call
// [ClusterKit.EndPolls] when it shuts down.
//
// With an [Options.Token], the API serves only nodes, tools and consoles that have the token, unless
// [Options.Insecure] is set. Without one, an application with ExternalHTTP has to decide which clients
// may change the cluster. Its login must let other nodes reach [NodePaths]: /cluster/join,
// /cluster/announce, /health/detailed, /internal/calls and all paths below /clusterkit/.
//
// Requests that a web browser sends for a page of another site are always refused, except for GET,
// HEAD and OPTIONS. So are those for a host that may be a website: see [ClusterKit.IsForeignHost].
func (ck *ClusterKit) Handler() http.Handler { return ck.plane().Handler() }

// NodePaths returns the paths at which nodes call each other, as patterns of [http.ServeMux]. A login in
// front of [ClusterKit.Handler] must exempt them:
//
//	for _, path := range clusterkit.NodePaths() {
//		mux.Handle(path, ck.Handler())
//	}
//	mux.Handle("/", requireLogin(ck.Handler()))
//
// Only an [Options.Token] keeps clients from using these paths, which can read and write all data.
func NodePaths() []string { return control.NodePaths() }

// IsNodePath reports whether the path of a request is among [NodePaths].
func IsNodePath(path string) bool { return control.IsNodePath(path) }

// HandleFunc adds a route of the application to the HTTP port of this node, where other
// nodes reach it at [Node.IP]. The pattern is one of [http.ServeMux], such as "GET
// /items/{id}". HandleFunc panics if ClusterKit already uses the path, or if the
// application has already added the pattern. The routes refuse pages of other sites, like
// those of [ClusterKit.Handler], except for [Options.TrustedOrigins]. [ClusterKit.Shutdown] waits
// for their running requests.
func (ck *ClusterKit) HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request)) {
	ck.plane().HandleFunc(pattern, handler)
}

// EndPolls ends all requests that wait for a change of the map, now and in the future,
// so that a server can shut down without waiting for them: see
// [http.Server.RegisterOnShutdown].
func (ck *ClusterKit) EndPolls() { ck.plane().EndPolls() }

// DialContext connects to another node over [Options.Network], with TLS if there is a
// [Options.Token]. Applications use it for their own requests between nodes:
//
//	client := &http.Client{Transport: &http.Transport{DialContext: ck.DialContext}}
//
// The URLs begin with http:// in both cases.
//
// If the address is the [Node.IP] of another node, DialContext checks like [ClusterKit.DialNode]
// that this node answers. With ExternalHTTP, it also accepts a server that hides the routes of
// [ClusterKit.Handler], and so names no node.
func (ck *ClusterKit) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.plane().DialContext(ctx, network, address)
}

// DialNode is like [ClusterKit.DialContext], but connects only to the [Node.IP] of a node in the
// map. It returns an error if anything else answers there: another node, another cluster, or a
// server that is no node. The check costs one request on each new connection, for which the
// other node must serve GET /health/detailed of [ClusterKit.Handler].
func (ck *ClusterKit) DialNode(ctx context.Context, network, address string) (net.Conn, error) {
	return ck.plane().DialNode(ctx, network, address)
}

// Forward sends the request to the primary of the partition, and the answer back. The handler there
// sees the request as if the client had sent it: a handler that begins with
//
//	if !ck.IsPrimary(partition) {
//		ck.Forward(w, r, partition)
//		return
//	}
//
// works on every node. If the primary changes meanwhile, the request goes to the next
// one, for up to five seconds; then the answer is 503, and nothing was executed. A
// request that may have been executed is never repeated: the answer is 502. That is also
// the answer if the primary does not begin its own within 30 seconds. Connections that
// change the protocol, such as WebSocket, work and end when this node stops.
//
// The request keeps the path that the client has sent, also below [http.StripPrefix]. To send
// another one, change r.URL and clear r.RequestURI. It never reaches the cluster API. The primary's
// response headers replace those that a middleware has already set on this node.
//
// The body can have up to 16 MiB. A handler of [ClusterKit.HandleFunc] may have read up to
// 1 MiB of it, and the primary still gets all of it. A handler that has read more, or that
// belongs to the application's own router, puts the bytes back:
//
//	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
//
// Otherwise the answer is 500, and nothing is sent. A URL-encoded form needs no such step.
// If the application sets r.Body to a reader of its own type, Forward cannot always tell
// that a part of it was read.
func (ck *ClusterKit) Forward(w http.ResponseWriter, r *http.Request, partition *Partition) {
	ck.plane().Forward(w, r, partition)
}

// FromNode reports whether another node has sent a request to the HTTP port of this one.
// It is false for the request of a client that [ClusterKit.Forward] has passed on. It is
// always true without an [Options.Token], because any client can then pretend to be a node.
func (ck *ClusterKit) FromNode(r *http.Request) bool { return ck.plane().FromNode(r) }

// SecureHTTP prepares the server of an application with ExternalHTTP. The server must
// use the returned listener. With an [Options.Token], it accepts connections with and
// without TLS, so the application's handlers decide what each client may do.
func (ck *ClusterKit) SecureHTTP(s *http.Server, l net.Listener) net.Listener {
	return ck.plane().SecureHTTP(s, l)
}

// Secure returns a listener for another port of the application, on which clients need
// TLS. It needs an [Options.Token], and returns l without one.
func (ck *ClusterKit) Secure(l net.Listener) net.Listener { return ck.plane().Secure(l) }

// SetToken replaces the token while the node runs. It takes a list, separated by commas:
// the node proves its identity with the first token, and accepts nodes with any of them.
// So a token is replaced without an interruption in three steps, each on all nodes:
// "old,new", then "new,old", then "new". Connections that were opened with a token are
// closed when it leaves the list.
func (ck *ClusterKit) SetToken(tokens string) error { return ck.plane().SetToken(tokens) }

// NewEndpoint serves a function at POST /clusterkit/endpoints/NAME. Every node calls it with the
// same name before [ClusterKit.Start]. With an [Options.Token], calls use TLS, and only nodes can
// make them.
//
// Requests and responses travel in the format of [encoding/gob], which sends only exported fields.
// Each can have up to 32 MiB. Use struct{} for one without content. NewEndpoint panics if the name
// is in use, or has other characters than letters, digits, "-" and "_".
func NewEndpoint[Request, Response any](ck *ClusterKit, name string, handler func(ctx context.Context, request Request) (Response, error)) *Endpoint[Request, Response] {
	return control.NewEndpoint(ck.plane(), name, handler)
}

// Endpoint is a function of the application that its nodes call on each other. Its method
// Call(ctx, node, request) runs it on a node: see [control.Endpoint.Call].
type Endpoint[Request, Response any] = control.Endpoint[Request, Response]

// IsForeignHost reports whether the header Host of a request may name a website, and not this cluster.
// A page can reach a node on loopback or in a private network under such a name, by DNS rebinding.
// It is false for [Options.HostNames], the hosts of the nodes, IP addresses, names without a dot, and
// names below .localhost, .local, .internal, .svc, .lan and .test.
//
// The cluster API refuses a foreign host from clients without the token. The routes of
// [ClusterKit.HandleFunc] do so on a loopback address without a Token.
func (ck *ClusterKit) IsForeignHost(host string) bool { return ck.plane().IsForeignHost(host) }

// OpenAPI returns the description of the endpoints of [ClusterKit.Handler] in JSON.
func OpenAPI() []byte { return control.OpenAPI() }
