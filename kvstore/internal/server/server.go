// Package server serves keys, batches and users over HTTP and in the binary protocol (binary.go). It also
// describes the whole HTTP API. The routes of a feature are in the folder of that feature.
package server

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// Store executes requests. [route.Runner] implements it.
type Store interface {
	Get(ctx context.Context, req route.Client, key []byte) (api.Result, error)
	MGet(ctx context.Context, req route.Client, keys [][]byte) ([]api.Result, error)
	Execute(ctx context.Context, req route.Client, b api.Batch) ([]api.Result, error)
	Refused(req route.Client, operation string, key []byte, err error)
}

// KeyRoutes returns the routes for keys and batches. Every user may send these requests, because the
// store checks the rights for each key.
func KeyRoutes(store Store) []rest.Route {
	const write = httpkit.Conditional | httpkit.Expiring | httpkit.Idempotent
	s := server{store}
	return []rest.Route{
		{
			Path:    kvwire.PathKV,
			Subtree: true,
			Methods: []rest.Method{
				rest.Get(s.get, kvwire.QueryDatabase).With(httpkit.Conditional),
				rest.Head(s.get, kvwire.QueryDatabase).With(httpkit.Conditional),
				rest.Put(s.put, kvwire.QueryTTL, kvwire.QueryDatabase).With(write),
				rest.Post(s.operate, kvwire.QueryOp, kvwire.QueryDelta, kvwire.QueryTTL, kvwire.QueryDatabase).With(write),
				rest.Delete(s.delete, kvwire.QueryDatabase).With(write),
			},
			Role: api.RoleReadOnly,
		},
		{
			Path:    kvwire.PathBatch,
			Methods: []rest.Method{rest.Post(s.batch, kvwire.QueryDatabase).With(httpkit.Expiring | httpkit.Idempotent)},
			Role:    api.RoleReadOnly,
		},
		{
			Path:    kvwire.PathMGet,
			Methods: []rest.Method{rest.Post(s.mget, kvwire.QueryDatabase).With(httpkit.ReadOnly)},
			Role:    api.RoleReadOnly,
		},
	}
}

// RegisterUnknown adds a route that returns an error for all other paths below
// /v1/. Register it last. Without it, the control plane would answer these
// requests.
func RegisterUnknown(r *mux.Router) {
	r.PathPrefix("/v1/").Handler(rest.LimitTime(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rest.Fail(w, api.Errorf(api.CodeNotFound, "%s: there is no such endpoint: the endpoints for keys are %sKEY, %sKEY, %s, %s, %s, %s, %s, %s and %s",
			r.URL.Path, kvwire.PathKV, kvwire.PathElements, kvwire.PathBatch, kvwire.PathCommands, kvwire.PathMGet, kvwire.PathScan, kvwire.PathCount, kvwire.PathKeys, kvwire.PathWatch))
	})))
}

type server struct{ store Store }

func (s server) get(w http.ResponseWriter, r *http.Request) {
	req, key, ok := request(w, r)
	if !ok {
		return
	}
	v, err := s.store.Get(r.Context(), req, key)
	if err == nil {
		err = checkIfMatch(r.Header, v.Version)
	}
	if err == nil && len(v.Value) > limits.Small.Value {
		err = rest.TicketOf(r.Context()).CheckClient() // the transfer may need the time of a large request
	}
	if err != nil {
		rest.Fail(w, err)
		return
	}
	setVersion(w, v.Version)
	if v.TTL != 0 {
		w.Header().Set(kvwire.HeaderTTL, strconv.FormatInt(v.TTL, 10))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(v.Value)))
	_, _ = w.Write(v.Value) // it fails only if the client has disconnected
}

// request returns the store request for the key in the path.
func request(w http.ResponseWriter, r *http.Request) (route.Client, []byte, bool) {
	key, err := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), kvwire.PathKV))
	if err != nil {
		rest.Fail(w, api.Errorf(api.CodeBadRequest, "key: %v; percent-encode the key", err))
		return route.Client{}, nil, false
	}
	req, err := access.ClientOf(r)
	if err != nil {
		rest.Fail(w, err)
	}
	return req, []byte(key), err == nil
}

// executeBatch executes a batch under an ID that only the user of the request can repeat.
func (s server) executeBatch(r *http.Request, client route.Client, b api.Batch) ([]api.Result, error) {
	b.ID = access.From(r.Context()).Scope(b.ID)
	return s.store.Execute(r.Context(), client, b)
}
