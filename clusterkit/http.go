package clusterkit

import (
	"context"
	_ "embed"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/gorilla/mux"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replay"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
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
func (ck *ClusterKit) Handler() http.Handler { return ck.api.router }

// HandleFunc adds a route of the application to the HTTP port of this node, where other
// nodes reach it at [Node.IP]. The pattern is one of [http.ServeMux], such as "GET
// /items/{id}". HandleFunc panics if ClusterKit already uses the path, or if the
// application has already added the pattern. The routes refuse pages of other sites, like
// those of [ClusterKit.Handler].
func (ck *ClusterKit) HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request)) {
	if handler == nil {
		panic("clusterkit: HandleFunc: the handler of " + pattern + " is nil")
	}
	if ck.api.owns(pattern) {
		panic("clusterkit: HandleFunc: " + pattern + " is an endpoint of ClusterKit: choose another path")
	}
	ck.api.application.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(forwardedHeader) != "" && !ck.HoldsLease() {
			refuseForwarded(w) // the handler could only answer with an error
			return
		}
		handler(w, replay.Record(r))
	})
	ck.api.extended.Store(true)
}

// EndPolls ends all requests that wait for a change of the map, now and in the future,
// so that a server can shut down without waiting for them: see
// [http.Server.RegisterOnShutdown].
func (ck *ClusterKit) EndPolls() { ck.api.endPolls() }

// api is the HTTP API of one node.
type api struct {
	*httpapi.Endpoints
	ck     *ClusterKit
	router *mux.Router
	// application has the routes of HandleFunc. extended is true if there are any.
	application *http.ServeMux
	extended    atomic.Bool
	// changed wakes the requests that wait for a newer map.
	changed *wait.Broadcast
	// polls ends when requests may no longer wait, at the latest with the node.
	polls    context.Context
	endPolls context.CancelFunc
}

func newAPI(ck *ClusterKit) *api {
	a := &api{Endpoints: httpapi.NewEndpoints(), ck: ck, application: http.NewServeMux(), changed: wait.NewBroadcast()}
	a.polls, a.endPolls = context.WithCancel(ck.ctx)
	a.router = mux.NewRouter().UseEncodedPath()
	for _, r := range a.routes() {
		methods := []string{r.method}
		if r.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		a.router.Handle(r.path, a.Handler(r.path, a.guard(r.path, r.endpoint))).Methods(methods...)
	}
	if gatherer := ck.opts.Gatherer; gatherer != nil {
		scrape := promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{})
		a.router.Handle("/metrics", a.Handler("/metrics", a.guard("/metrics", func(w *httpapi.Responder, r *http.Request) error {
			scrape.ServeHTTP(w, r)
			return nil
		}))).Methods(http.MethodGet, http.MethodHead)
	}
	unknown := a.Handler(httpapi.NoRoute, noEndpoint)
	application := http.NewCrossOriginProtection().Handler(a.application)
	a.router.NotFoundHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.extended.Load() {
			application.ServeHTTP(w, r)
			return
		}
		unknown.ServeHTTP(w, r)
	})
	a.router.MethodNotAllowedHandler = a.Handler(httpapi.NoRoute, a.wrongMethod)
	return a
}

// owns reports whether ClusterKit has an endpoint at the path of the pattern.
func (a *api) owns(pattern string) bool {
	path := pattern[max(0, strings.Index(pattern, "/")):]
	var match mux.RouteMatch
	return a.router.Match(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}}, &match) && !errors.Is(match.MatchErr, mux.ErrNotFound)
}

type route struct {
	method, path string
	endpoint     httpapi.Endpoint
}

func (a *api) routes() []route {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	ck := a.ck
	return []route{
		{get, "/cluster", a.viewWithLeader(viewCluster)},
		{post, pathJoinHTTP, a.join},
		{post, pathAnnounceHTTP, a.announce},
		{post, "/cluster/leave", a.leave},
		{put, "/cluster/replication-factor", a.setReplicationFactor},
		{put, "/cluster/min-in-sync", a.setMinInSync},
		{put, "/cluster/min-epoch", a.raiseEpochs},

		{get, "/nodes", a.view(viewNodes)},
		{get, "/nodes/{id}", a.viewOf(viewNode)},
		{del, "/nodes/{id}", onNode(ck.Remove)},
		{post, "/nodes/{id}/drain", onNode(ck.Drain)},
		{post, "/nodes/{id}/undrain", onNode(ck.Undrain)},
		{post, "/nodes/{id}/decommission", a.decommission},
		{put, "/nodes/{id}/weight", a.setWeight},

		{get, "/partitions", a.view(viewPartitions)},
		{get, "/partitions/stats", a.view(viewStats)},
		{get, "/partitions/key", a.viewOf(viewKey)},
		{post, "/partitions/{id}/accept-data-loss", a.acceptDataLoss},
		{post, "/partitions/{id}/move", a.relocate},

		{get, "/moves", a.moves()},
		{post, "/moves/pause", change(ck.PauseMoves)},
		{post, "/moves/resume", change(ck.ResumeMoves)},
		{post, "/moves/cancel", a.cancelMoves},
		{post, "/moves/plan", a.plan},

		{get, "/metadata", a.view(viewMetadata)},
		{get, "/metadata/{key}", a.viewOf(viewEntry)},
		{put, "/metadata/{key}", a.setMetadata},
		{del, "/metadata/{key}", a.deleteMetadata},

		{get, "/consensus/leader", a.consensusLeader},
		{get, "/consensus/stats", a.consensusStats},
		{get, "/health", a.health},
		{get, "/health/detailed", a.healthDetailed},
		{get, "/livez", a.live},
		{get, "/readyz", a.ready},
		{get, "/openapi.json", serveOpenAPI},
	}
}

func noEndpoint(*httpapi.Responder, *http.Request) error {
	return httpapi.Error{Code: fault.CodeNotFound, Message: "there is no such endpoint: GET /openapi.json lists all endpoints"}
}

// wrongMethod returns the error for a path that does not support the method, and lists
// those that it supports.
func (a *api) wrongMethod(w *httpapi.Responder, r *http.Request) error {
	var allowed []string
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete} {
		probe := r.Clone(r.Context())
		probe.Method = method
		var match mux.RouteMatch
		if a.router.Match(probe, &match) && match.MatchErr == nil {
			allowed = append(allowed, method)
		}
	}
	methods := strings.Join(allowed, ", ")
	w.Header().Set("Allow", methods)
	return httpapi.Error{Code: fault.CodeMethod, Message: r.Method + " is not allowed here: use " + strings.Join(slices.DeleteFunc(allowed, func(m string) bool { return m == http.MethodHead }), " or ")}
}

// openAPI describes the HTTP API. The tests hold it against the handlers.
//
//go:embed openapi.json
var openAPI []byte

// OpenAPI returns the description of the endpoints of [ClusterKit.Handler] in JSON.
func OpenAPI() []byte { return openAPI }

func serveOpenAPI(w *httpapi.Responder, _ *http.Request) error {
	w.Encoded(http.StatusOK, openAPI)
	return nil
}
