package httpapi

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

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// The paths that only other nodes call.
const (
	PathJoinHTTP     = "/cluster/join"
	PathAnnounceHTTP = "/cluster/announce"
)

// NodePaths is clusterkit.NodePaths.
func NodePaths() []string {
	return []string{PathJoinHTTP, PathAnnounceHTTP, identifyPath, "/clusterkit/", peer.SharedPath}
}

// API is the HTTP API of one node.
type API struct {
	*Endpoints
	Router *mux.Router
	// roots has the first segments of the paths of Router.
	roots map[string]bool
	// Application has the routes of HandleFunc. Extended is true if there are any.
	Application *http.ServeMux
	Extended    atomic.Bool
	// Changed wakes the requests that wait for a newer map.
	Changed wait.Broadcast
	// polls ends when requests may no longer wait, at the latest with the node.
	polls    context.Context
	EndPolls context.CancelFunc

	// These fields are those of [Config].
	nodeID      string
	node        Node
	checks      Checks
	operator    Operator
	gate        Gate
	addressBook *raftnode.AddressBook
	client      *peer.Client
	settings    *diagnostic.Settings
	// scrape is nil without a Gatherer.
	scrape http.Handler
}

// NewAPI returns the API of a node. The context ends when the node stops.
func NewAPI(ctx context.Context, c Config) *API {
	a := &API{
		Endpoints: NewEndpoints(), Application: http.NewServeMux(),
		nodeID: c.NodeID, node: c.Node, checks: c.Checks, operator: c.Operator, gate: c.Gate,
		addressBook: c.AddressBook, client: c.Client, settings: c.Settings,
	}
	a.polls, a.EndPolls = context.WithCancel(ctx)
	a.Router = mux.NewRouter().UseEncodedPath()
	a.roots = map[string]bool{}
	paths := map[string]*httpkit.Methods{}
	for _, r := range a.routes() {
		if paths[r.path] == nil {
			paths[r.path] = a.addPath(r.path)
		}
		a.addMethod(paths[r.path], r.method, r.path, r.input.check(r.endpoint))
	}
	if gatherer := c.Gatherer; gatherer != nil {
		a.scrape = promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{})
		a.addMethod(a.addPath("/metrics"), http.MethodGet, "/metrics", a.metrics)
	}
	unknown := a.Handler(NoRoute, noEndpoint)
	a.Router.NotFoundHandler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.Extended.Load() {
			a.Application.ServeHTTP(w, r)
			return
		}
		unknown.ServeHTTP(w, r)
	})
	return a
}

// addPath adds a path that has no methods yet.
func (a *API) addPath(path string) *httpkit.Methods {
	methods := new(httpkit.Methods)
	methods.NotAllowed = a.Handler(NoRoute, func(w *Responder, r *http.Request) error {
		methods.Allow(w)
		advised := slices.DeleteFunc(slices.Clone(methods.Names), func(name string) bool { return name == http.MethodHead })
		return Error{Code: fault.CodeMethod, Message: r.Method + " is not allowed here: use " + strings.Join(advised, " or ")}
	})
	a.roots[firstSegment(path)] = true
	a.Router.Handle(path, methods)
	return methods
}

// addMethod adds an endpoint to the methods of a path. That for GET also handles HEAD.
func (a *API) addMethod(methods *httpkit.Methods, name, path string, e Endpoint) {
	handler := a.Handler(path, a.guard(path, e))
	methods.Add(name, handler)
	if name == http.MethodGet {
		methods.Add(http.MethodHead, handler)
	}
}

// ServeHTTP lets most requests of the application skip Router, which would try each of its routes in turn.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if a.Extended.Load() && !a.roots[firstSegment(r.URL.Path)] {
		a.Application.ServeHTTP(w, r)
		return
	}
	a.Router.ServeHTTP(w, r)
}

func firstSegment(path string) string {
	segment, _, _ := strings.Cut(strings.TrimLeft(path, "/"), "/")
	return segment
}

// Owns reports whether ClusterKit has an endpoint at the path of the pattern.
func (a *API) Owns(pattern string) bool {
	path := pattern[max(0, strings.Index(pattern, "/")):]
	var match mux.RouteMatch
	return a.Router.Match(&http.Request{Method: http.MethodGet, URL: &url.URL{Path: path}}, &match) && !errors.Is(match.MatchErr, mux.ErrNotFound)
}

type route struct {
	method, path string
	endpoint     Endpoint
	input        input
}

func (a *API) routes() []route {
	const get, put, post, del = http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete
	nothing := input{}
	jsonBody := input{body: true}
	poll := query("version", "wait")
	return []route{
		{get, "/cluster", a.viewWithLeader(viewCluster), poll},
		{post, PathJoinHTTP, a.join, jsonBody},
		{post, PathAnnounceHTTP, a.announce, jsonBody},
		{post, "/cluster/leave", a.leave, query("timeout")},
		{put, "/cluster/replication-factor", a.setReplicationFactor, jsonBody},
		{put, "/cluster/min-in-sync", a.setMinInSync, jsonBody},
		{put, "/cluster/min-epoch", a.raiseEpochs, jsonBody},

		{get, "/nodes", a.view(viewNodes), poll},
		{get, "/nodes/{id}", a.viewOf(viewNode), poll},
		{del, "/nodes/{id}", onNode(a.operator.Remove), nothing},
		{post, "/nodes/{id}/drain", onNode(a.operator.Drain), nothing},
		{post, "/nodes/{id}/undrain", onNode(a.operator.Undrain), nothing},
		{post, "/nodes/{id}/decommission", a.decommission, query("timeout")},
		{put, "/nodes/{id}/weight", a.setWeight, jsonBody},

		{get, "/partitions", a.view(viewPartitions), poll},
		{get, "/partitions/stats", a.view(viewStats), poll},
		{get, "/partitions/key", a.viewOf(viewKey), query("key", "version", "wait")},
		{post, "/partitions/{id}/accept-data-loss", a.acceptDataLoss, jsonBody},
		{post, "/partitions/{id}/acknowledge", a.acknowledge, jsonBody},
		{post, "/partitions/{id}/move", a.relocate, jsonBody},

		{get, "/moves", a.moves(), poll},
		{post, "/moves/pause", change(a.operator.PauseMoves), nothing},
		{post, "/moves/resume", change(a.operator.ResumeMoves), nothing},
		{post, "/moves/cancel", a.cancelMoves, jsonBody},
		{post, "/moves/plan", a.plan, input{body: true, parameters: []string{"dry_run"}}}, // it is always one

		{get, "/metadata", a.view(viewMetadata), poll},
		{get, "/metadata/{key}", a.viewOf(viewEntry), poll},
		{put, "/metadata/{key}", a.setMetadata, input{body: true, creates: true}},
		{del, "/metadata/{key}", a.deleteMetadata, nothing},

		{get, "/consensus/leader", a.consensusLeader, nothing},
		{get, "/consensus/stats", a.consensusStats, nothing},
		{get, "/health", a.health, nothing},
		{get, "/health/detailed", a.healthDetailed, query("survey")},
		{get, "/livez", a.live, query("verbose")},
		{get, "/readyz", a.ready, query("verbose")},
		{get, diagnostic.Path + "{report}", a.debug, query(diagnostic.QueryNode)},
		{get, "/openapi.json", serveOpenAPI, nothing},
	}
}

func (a *API) metrics(w *Responder, r *http.Request) error {
	if a.scrape == nil {
		return Error{Code: fault.CodeNotFound, Message: "this node serves no metrics: set Options.Gatherer"}
	}
	a.scrape.ServeHTTP(w, r)
	return nil
}

func noEndpoint(*Responder, *http.Request) error {
	return Error{Code: fault.CodeNotFound, Message: "there is no such endpoint: GET /openapi.json lists all endpoints"}
}

// OpenAPI describes the HTTP API. The tests hold it against the handlers.
//
//go:embed openapi.json
var OpenAPI []byte

func serveOpenAPI(w *Responder, _ *http.Request) error {
	httpkit.WriteJSON(w, http.StatusOK, OpenAPI)
	return nil
}

// guard refuses requests of clients that may not use the endpoint.
func (a *API) guard(path string, e Endpoint) Endpoint {
	return func(w *Responder, r *http.Request) error {
		if err := a.gate.Check(path, r); err != nil {
			return err
		}
		return e(w, r)
	}
}
