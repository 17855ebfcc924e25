package server

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Starter is a node that may not have a current map yet.
type Starter interface {
	Starting() bool
	AwaitStart(ctx context.Context) error
}

// AwaitStart holds the requests of clients until the node has a current map. It must come before
// the check of their tokens, because the users are in the map too.
func AwaitStart(node Starter, routes *rest.Table, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if node.Starting() && waitsForMap(routes, r) {
			if err := awaitWithinClientTimeout(node, r); err != nil {
				rest.Fail(w, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// waitsForMap is false for the requests of other nodes, which find another primary themselves.
func waitsForMap(routes *rest.Table, r *http.Request) bool {
	if r.Header.Get(kvwire.HeaderNoForward) != "" {
		return false
	}
	return strings.HasPrefix(r.URL.Path, "/v1/") && !routes.Find(r).WhileStarting
}

// awaitWithinClientTimeout waits for the start, and takes that time off the client's timeout.
func awaitWithinClientTimeout(node Starter, r *http.Request) error {
	ms, err := rest.Milliseconds(r.Header, kvwire.HeaderTimeout)
	if err != nil {
		return err
	}
	if ms == 0 {
		return node.AwaitStart(r.Context())
	}
	timeout := time.Duration(ms) * time.Millisecond
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithTimeout(r.Context(), rest.WithoutMargin(timeout))
	defer cancel()
	if err := node.AwaitStart(ctx); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return api.Errorf(api.CodeUnavailable, "this node is still starting, and the request was not executed: retry, or use another node")
	}
	left := max(1, time.Until(deadline).Milliseconds())
	r.Header.Set(kvwire.HeaderTimeout, strconv.FormatInt(left, 10))
	return nil
}
