// Package feature says what a node needs from each of its features. A feature is a folder below this
// one. It builds on the core, and brings its own routes, metrics and tests.
//
// To add a feature:
//
//  1. Make a package in this folder, with a type that embeds [Base], and a function New that takes
//     the *core.Core. New registers the metrics with the core's Metrics, and starts any background work.
//  2. Write the methods of [Feature] that it needs. Routes goes into the file http.go.
//  3. Add one line to the method open in kvstore/features.go.
//  4. Describe the routes in serve/httpapi/openapi.json, and the feature in the manual. A test fails
//     for a route without a description.
//
// This is a whole feature:
//
//	type Service struct {
//		feature.Base
//		core *core.Core
//	}
//
//	func New(c *core.Core) *Service { return &Service{core: c} }
//
//	func (s *Service) Routes() []rest.Route {
//		return []rest.Route{{
//			Path:    "/v1/hello",
//			Methods: []rest.Method{rest.Get(s.getHello)},
//		}}
//	}
//
//	func (s *Service) getHello(w http.ResponseWriter, _ *http.Request) {
//		rest.WriteJSON(w, map[string]string{"node": s.core.ID})
//	}
//
// The node checks the user's role before it calls a handler: see [rest.Route]. The rights for keys
// are the handler's job. It passes access.ClientOf(r) to the router, which checks them. The zero
// route.Client is the node itself, and may do everything.
package feature

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Feature is a part of a node above its core. The node calls each method at most once.
type Feature interface {
	// Routes returns the routes for clients.
	Routes() []rest.Route
	// PeerRoutes adds the routes that other nodes call. Their paths begin with engine.Path, to which
	// only nodes of the cluster are admitted.
	PeerRoutes(mux *http.ServeMux)
	// EndWaits ends the requests that wait for a long time, now and in the future. The node calls it
	// when it begins to stop, so that they do not hold it up. It may run at the same time as Close.
	EndWaits()
	// Close ends the background work, and waits for it. The core is still open, and so are the
	// features that were opened before this one.
	Close()
}

// Base is a [Feature] that does nothing. A feature embeds it, and writes only the methods that it needs.
type Base struct{}

// Routes returns no routes.
func (Base) Routes() []rest.Route { return nil }

// PeerRoutes adds no routes.
func (Base) PeerRoutes(*http.ServeMux) {}

// EndWaits does nothing.
func (Base) EndWaits() {}

// Close does nothing.
func (Base) Close() {}
