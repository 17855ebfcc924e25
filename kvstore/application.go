package kvstore

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// ownPaths are the first elements of all paths of the store and its ClusterKit.
var ownPaths = []string{
	"v1", "internal", "console", "cluster", "nodes", "partitions", "moves", "metadata", "consensus",
	"health", "livez", "readyz", "metrics", "openapi.json",
}

func isOwnPath(path string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains(ownPaths, first) || strings.HasPrefix(path, diagnostic.Path)
}

// application has the routes of [Store.HandleFunc]. They need no credentials of the store. So
// they have a router of their own, through which no request can reach a route of the store.
type application struct {
	routes http.ServeMux
	// used is set if there is a route.
	used atomic.Bool

	// origins may send changes to the routes.
	origins *httpkit.TrustedOrigins

	stopping atomic.Bool
	requests wait.Requests
}

func (a *application) handle(pattern string, handler http.HandlerFunc) {
	pathStart := max(0, strings.Index(pattern, "/")) // a method or a host may come first
	path := pattern[pathStart:]
	switch {
	case handler == nil:
		panic("kvstore: HandleFunc: the handler of " + pattern + " is nil")
	case isOwnPath(path), path == "/{$}":
		panic("kvstore: HandleFunc: " + pattern + " is among the paths of the store: choose a path that is not / and begins with none of /" + strings.Join(ownPaths, ", /") + ", " + diagnostic.Path)
	}
	a.routes.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := a.origins.Check(r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		handler(w, r)
	})
	a.used.Store(true)
}

// before returns a handler that serves the routes of the application, and passes all other
// requests to the store.
func (a *application) before(store http.Handler, checkHost func(*http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !a.used.Load() || r.URL.Path == "/" || isOwnPath(r.URL.Path) {
			store.ServeHTTP(w, r)
			return
		}
		if err := checkHost(r); err != nil {
			rest.Fail(w, err)
			return
		}
		a.ServeHTTP(w, r)
	})
}

// ServeHTTP serves the routes of the application, and none of the store.
func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.requests.Serve(w, r, func(w http.ResponseWriter, r *http.Request) {
		if a.stopping.Load() {
			rest.Fail(w, api.Errorf(api.CodeUnavailable, "this node is stopping, the request was not executed: use another node"))
			return
		}
		a.routes.ServeHTTP(w, httpkit.WithoutPrefix(r))
	})
}

// stop refuses further requests, and waits for the running ones, which may still need the store. It
// returns an error if it has to cancel some.
func (a *application) stop(ctx context.Context) error {
	a.stopping.Store(true)
	return a.requests.Drain(ctx)
}
