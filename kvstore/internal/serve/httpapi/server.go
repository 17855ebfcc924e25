// Package httpapi serves the key-value API of package api over HTTP.
package httpapi

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/internal/base/body"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

const (
	// answerTimeout limits the time from the end of the request body until the
	// client has received the response.
	answerTimeout = 30 * time.Second
	// answerMargin is the maximum time by which the server answers before the
	// client's timeout.
	answerMargin = 200 * time.Millisecond
	// maxDrained is the amount of a too large body that the server reads and
	// discards before it closes the connection.
	maxDrained = 8 << 20
)

// Store executes requests. [route.Router] implements it.
type Store interface {
	Get(ctx context.Context, req route.Client, key []byte) (api.Result, error)
	MGet(ctx context.Context, req route.Client, keys [][]byte) ([]api.Result, error)
	Execute(ctx context.Context, req route.Client, b api.Batch) ([]api.Result, error)
	Scan(ctx context.Context, req scan.Query) (api.ScanAnswer, error)
	Watch(ctx context.Context, req watch.Subscription, emit func(api.WatchEvent) error) error
}

// Register adds the routes for keys. The router must have UseEncodedPath and
// SkipClean set, because a key can contain any bytes.
func Register(r *mux.Router, store Store) {
	s := server{store}
	kv := r.PathPrefix(api.PathKV).Subrouter()
	kv.Use(limitTime, applyClientTimeout)
	kv.Methods(http.MethodGet, http.MethodHead).HandlerFunc(checkParameters(s.get, api.QueryDatabase))
	kv.Methods(http.MethodPut).HandlerFunc(checkParameters(s.put, api.QueryTTL, api.QueryDatabase))
	kv.Methods(http.MethodDelete).HandlerFunc(checkParameters(s.delete, api.QueryDatabase))
	kv.Methods(http.MethodPost).HandlerFunc(checkParameters(s.operate, api.QueryOp, api.QueryDelta, api.QueryTTL, api.QueryDatabase))
	kv.NewRoute().HandlerFunc(notAllowed("GET, HEAD, PUT, POST, DELETE"))
	for _, on := range []struct {
		path, method string
		handle       http.HandlerFunc
	}{
		{api.PathBatch, http.MethodPost, checkParameters(s.batch, api.QueryDatabase)},
		{api.PathMGet, http.MethodPost, checkParameters(s.mget, api.QueryDatabase)},
		{api.PathScan, http.MethodGet, checkParameters(s.scan, rangeParameters(api.QuerySorted, api.QueryReverse, api.QueryPartition, api.QueryNewer, api.QueryValues, api.QueryStream)...)},
		{api.PathWatch, http.MethodGet, checkParameters(s.watch, api.QueryPrefix, api.QueryCursor, api.QueryDatabase)},
	} {
		oneMethod(r, on.path, on.method, on.handle)
	}
}

// oneMethod adds a path that has one method.
func oneMethod(r *mux.Router, path, method string, handle http.HandlerFunc) {
	sub := r.Path(path).Subrouter()
	sub.Use(limitTime, applyClientTimeout)
	sub.Methods(method).HandlerFunc(handle)
	sub.NewRoute().HandlerFunc(notAllowed(method))
}

// RegisterUnknown adds a route that returns an error for all other paths below
// /v1/. Register it last. Without it, the control plane would answer these
// requests.
func RegisterUnknown(r *mux.Router) {
	r.PathPrefix("/v1/").Handler(limitTime(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		Fail(w, api.Errorf(api.CodeNotFound, "%s: there is no such endpoint: the endpoints for keys are %sKEY, %s, %s, %s, %s, %s and %s", r.URL.Path, api.PathKV, api.PathBatch, api.PathMGet, api.PathScan, api.PathCount, api.PathKeys, api.PathWatch))
	})))
}

// checkParameters wraps next and refuses requests with unknown or repeated
// query parameters, and requests with a body that their method does not
// support.
func checkParameters(next http.HandlerFunc, parameters ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if ignoresExtras(r) {
			next(w, r)
			return
		}
		if err := checkQuery(r.URL.RawQuery, parameters); err != nil {
			Fail(w, err)
			return
		}
		if r.ContentLength != 0 && r.Method != http.MethodPut && r.Method != http.MethodPatch && r.Method != http.MethodPost {
			Fail(w, api.Errorf(api.CodeBadRequest, "body: a %s request must not have one", r.Method))
			return
		}
		next(w, r)
	}
}

func checkQuery(raw string, parameters []string) error {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return api.Errorf(api.CodeBadRequest, "query: %v; percent-encode the parameters", err)
	}
	for name, values := range query {
		switch {
		case len(parameters) == 0:
			return api.Errorf(api.CodeBadRequest, "query %s: this request takes no parameters", name)
		case !slices.Contains(parameters, name):
			return api.Errorf(api.CodeBadRequest, "query %s: unknown parameter, use %s", name, orList(parameters))
		case len(values) > 1:
			return api.Errorf(api.CodeBadRequest, "query %s: use it only once", name)
		}
	}
	return nil
}

// notAllowed returns a handler for methods that the path does not support.
func notAllowed(allowed string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Allow", allowed)
		writeError(w, http.StatusMethodNotAllowed, api.Errorf(api.CodeBadRequest, "method %s is not allowed here; use %s", r.Method, allowed))
	}
}

type server struct{ store Store }

// limitTime sets the deadline for the response, and ends a request whose body stops
// arriving.
func limitTime(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
			return // the connection is closed
		}
		next.ServeHTTP(w, body.KeepMoving(w, r, answerTimeout))
	})
}

// applyClientTimeout applies the client's timeout, minus a margin, to the request. So the
// client receives an error that says what happened. If the client timed out
// first, it would have to treat the outcome as unknown.
func applyClientTimeout(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ms, err := milliseconds(r.Header, api.HeaderTimeout)
		if err != nil {
			Fail(w, err)
			return
		}
		if ms == 0 {
			next.ServeHTTP(w, r)
			return
		}
		timeout := time.Duration(ms) * time.Millisecond
		ctx, cancel := context.WithTimeout(r.Context(), withoutMargin(timeout))
		defer cancel()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

func (s server) get(w http.ResponseWriter, r *http.Request) {
	req, key, ok := request(w, r)
	if !ok {
		return
	}
	v, err := s.store.Get(r.Context(), req, key)
	if err != nil {
		Fail(w, err)
		return
	}
	setVersion(w, v.Version)
	if v.TTL != 0 {
		w.Header().Set(api.HeaderTTL, strconv.FormatInt(v.TTL, 10))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(v.Value)))
	_, _ = w.Write(v.Value) // it fails only if the client has disconnected
}

// request returns the store request for the key in the path.
func request(w http.ResponseWriter, r *http.Request) (route.Client, []byte, bool) {
	key, err := url.PathUnescape(strings.TrimPrefix(r.URL.EscapedPath(), api.PathKV))
	if err != nil {
		Fail(w, api.Errorf(api.CodeBadRequest, "key: %v; percent-encode the key", err))
		return route.Client{}, nil, false
	}
	req, err := storeRequest(r)
	if err != nil {
		Fail(w, err)
	}
	return req, []byte(key), err == nil
}

func noForward(r *http.Request) bool { return r.Header.Get(api.HeaderNoForward) != "" }

// readValue reads the body. It refuses a body that is too large without reading it
// into memory.
func readValue(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	tooLarge := api.Errorf(api.CodeTooLarge, "value: more than %d bytes", api.MaxValueBytes).With("limit", strconv.Itoa(api.MaxValueBytes))
	if r.ContentLength > api.MaxValueBytes {
		// Most clients read the response only after they have sent the body.
		_, _ = io.CopyN(io.Discard, r.Body, maxDrained)
		return nil, tooLarge
	}
	if r.ContentLength >= 0 {
		value, err := body.Read(r.Body, int(r.ContentLength))
		return value, cutShort("value", err)
	}
	value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, api.MaxValueBytes))
	if limit := (*http.MaxBytesError)(nil); errors.As(err, &limit) {
		return nil, tooLarge
	}
	return value, cutShort("value", err)
}

// cutShort returns the API error for a body that did not arrive completely, or
// nil if err is nil.
func cutShort(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*api.Error)):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return api.Errorf(api.CodeTimeout, "%s: no more of the body arrived for %v; the request was not executed", what, body.Timeout)
	default:
		return api.Errorf(api.CodeBadRequest, "%s: the body ended early: %v", what, err)
	}
}
