package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Starter is a node that may not have a current map yet.
type Starter interface {
	Starting() bool
	AwaitStart(ctx context.Context) error
}

// statusPaths tell an operator what is wrong, so they answer at once on a node that is starting.
var statusPaths = []string{api.PathPartitionStates, api.PathHistory, api.PathMigrations}

// AwaitStart holds the requests of clients until the node has a current map. It must come before
// the check of their tokens, because the users are in the map too.
func AwaitStart(node Starter, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if node.Starting() && waitsForMap(r) {
			if err := awaitWithinClientTimeout(node, r); err != nil {
				Fail(w, err)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// waitsForMap is false for the requests of other nodes, which find another primary themselves.
func waitsForMap(r *http.Request) bool {
	if r.Header.Get(api.HeaderNoForward) != "" {
		return false
	}
	return strings.HasPrefix(r.URL.Path, "/v1/") && !slices.Contains(statusPaths, r.URL.Path)
}

// awaitWithinClientTimeout waits for the start, and takes that time off the client's timeout.
func awaitWithinClientTimeout(node Starter, r *http.Request) error {
	ms, err := milliseconds(r.Header, api.HeaderTimeout)
	if err != nil {
		return err
	}
	if ms == 0 {
		return node.AwaitStart(r.Context())
	}
	timeout := time.Duration(ms) * time.Millisecond
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithTimeout(r.Context(), withoutMargin(timeout))
	defer cancel()
	if err := node.AwaitStart(ctx); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return api.Errorf(api.CodeUnavailable, "this node is still starting, and the request was not executed: retry, or use another node")
	}
	left := max(1, time.Until(deadline).Milliseconds())
	r.Header.Set(api.HeaderTimeout, strconv.FormatInt(left, 10))
	return nil
}

// withoutMargin returns the part of a client's timeout that leaves time for the answer.
func withoutMargin(timeout time.Duration) time.Duration {
	return timeout - min(timeout/8, answerMargin)
}
