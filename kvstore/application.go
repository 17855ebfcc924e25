package kvstore

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/base/diagnostic"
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

	mu       sync.Mutex
	stopping bool
	running  sync.WaitGroup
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
	a.routes.Handle(pattern, http.NewCrossOriginProtection().Handler(handler))
	a.used.Store(true)
}

// before returns a handler that serves the routes of the application, and passes all other
// requests to the store.
func (a *application) before(store http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !a.used.Load() || r.URL.Path == "/" || isOwnPath(r.URL.Path) {
			store.ServeHTTP(w, r)
			return
		}
		a.ServeHTTP(w, r)
	})
}

// ServeHTTP serves the routes of the application, and none of the store.
func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	entered := a.enter()
	if !entered {
		rest.Fail(w, api.Errorf(api.CodeUnavailable, "this node is stopping, the request was not executed: use another node"))
		return
	}
	defer a.running.Done()
	a.routes.ServeHTTP(w, r)
}

// enter counts a running request, unless the node is stopping.
func (a *application) enter() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopping {
		return false
	}
	a.running.Add(1)
	return true
}

// stop refuses further requests, and waits for the running ones until the context ends. They
// may still need the store.
func (a *application) stop(ctx context.Context) {
	a.mu.Lock()
	a.stopping = true
	a.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		a.running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}
