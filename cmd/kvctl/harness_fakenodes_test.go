package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

const loopbackHost = "127.0.0.1"

// loopback is the machine on which kvctl and the fake servers run. Its network is in memory, so a
// test that waits can run in a synctest bubble.
var loopback = memnet.New().Attach(loopbackHost)

// portsTaken keeps the tests from using a port twice.
var portsTaken atomic.Int32

// freeAddr returns an address of [loopback] at which nothing listens.
func freeAddr() string {
	const firstPort = 10000 // above the default endpoints
	return fmt.Sprintf("%s:%d", loopbackHost, firstPort+portsTaken.Add(1))
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := loopback.Listen("tcp", freeAddr())
	must(t, "listen", err)
	t.Cleanup(func() { l.Close() })
	return l
}

// newServer returns a server on [loopback] that is not started yet.
func newServer(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	server := &httptest.Server{Listener: listen(t), Config: &http.Server{Handler: h}}
	t.Cleanup(server.Close)
	return server
}

// serve returns the address of a node that is live and handles all other
// requests with h.
func serve(t *testing.T, h http.HandlerFunc) (addr string) {
	server := newServer(t, live(h))
	server.Start()
	return server.Listener.Addr().String()
}

// live answers /livez and the requests that only ask for the cluster. It passes all others to h.
func live(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" && r.Header.Get(kvwire.HeaderCluster) != kvwire.AnyCluster {
			h(w, r)
		}
	}
}

func refuse(w http.ResponseWriter, e *api.Error) {
	w.WriteHeader(e.Code.Status())
	json.NewEncoder(w).Encode(api.ErrorBody{Error: e})
}

func reply(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
}

// answering returns a node that always responds with an error.
func answering(t *testing.T, code api.Code) (addr string) {
	return serve(t, func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, api.Errorf(code, "the node says %s", code))
	})
}

// script starts a fake node with fixed responses to requests about the cluster.
// The keys are method and path, and the values status and body. SELF in a body
// is replaced by the node's address.
func script(t *testing.T, answers map[string]string) (addr string) {
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		name := strings.TrimSpace(r.Method + " " + r.URL.String() + " " + string(body))
		answer, ok := answers[name]
		if !ok && name == "GET /v1/migrations/progress" {
			answer, ok = "200 {}", true
		}
		if !ok {
			t.Errorf("asked for %s", name)
		}
		status, content, _ := strings.Cut(answer, " ")
		code, err := strconv.Atoi(status)
		if err != nil {
			t.Errorf("the answer to %s has no status: %v", name, err)
		}
		w.WriteHeader(code)
		io.WriteString(w, strings.ReplaceAll(content, "SELF", r.Host))
	})
}

// containers answers like a healthy cluster. The test fails if a client uses the address that
// the nodes advertise.
func containers(t *testing.T) http.HandlerFunc {
	advertised := serve(t, func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s went to an advertised address", r.URL) })
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(kvwire.HeaderVersion, "1.1")
		switch path := r.URL.Path; {
		case path == "/cluster", path == "/nodes":
			fmt.Fprintf(w, `{"leader":"n1","protocol":6,"config":{"partition_count":3},"nodes":[{"id":"n1","ip":%q,"alive":true},{"id":"n2","ip":%[1]q,"alive":true}]}`, advertised)
		case path == "/health/detailed":
			_, _ = io.WriteString(w, `{"holds_lease":true}`)
		case path == "/health", path == "/clusterkit/debug/ping":
			fmt.Fprintf(w, `{"node_id":%q}`, cmp.Or(r.URL.Query().Get(kvwire.QueryNode), "n1"))
		case path == "/partitions":
			fmt.Fprintf(w, `{"partitions":[{"id":"partition-0",%s},{"id":"partition-1",%[1]s},{"id":"partition-2",%[1]s}]}`, `"primary":"n2","in_sync":[{"node":"n2"}]`)
		case path == kvwire.PathMigrations:
			fmt.Fprintf(w, `{"node":%q}`, r.URL.Query().Get(kvwire.QueryNode))
		case path == kvwire.PathBatch, path == kvwire.PathMGet:
			io.WriteString(w, `{"results":[{"found":true}]}`)
		case path == kvwire.PathCommands:
			io.WriteString(w, `{"replies":[null]}`)
		case strings.HasSuffix(path, api.Verify):
			io.WriteString(w, `{"ok":true,"copies":[{"node":"n2","state":"ok"}]}`)
		case path == kvwire.PathQuarantine:
			io.WriteString(w, `{"replicas":[{"id":"partition-0-1.2@n2","loss":"certain"}]}`)
		case path == kvwire.PathCut:
			io.WriteString(w, orderedCut)
		case path == kvwire.PathChanges:
			unchangedLogs(w, r)
		case path == kvwire.PathClients:
			fmt.Fprint(w, `{"connections":1}`)
		case path == kvwire.PathWatch:
			refuse(w, api.ErrHistoryGone)
		case strings.HasPrefix(path, kvwire.PathLocks) && r.Method == http.MethodGet:
			refuse(w, api.ErrNotFound)
		case strings.HasPrefix(path, kvwire.PathLocks) && r.Method == http.MethodPost:
			io.WriteString(w, `{"token":1,"ttl_ms":60000}`)
		case r.Method == http.MethodPost && strings.HasPrefix(path, "/nodes/"):
			w.WriteHeader(http.StatusNoContent)
		case r.Method == http.MethodDelete, r.Method == http.MethodPut && !strings.HasPrefix(path, kvwire.PathLocks):
			w.WriteHeader(http.StatusNoContent)
		default:
			io.WriteString(w, `{}`)
		}
	}
}

// containersBut is like containers, but with other handlers for some paths.
func containersBut(t *testing.T, handlers map[string]http.HandlerFunc) (addr string) {
	mux := http.NewServeMux()
	mux.Handle("/", containers(t))
	for pattern, h := range handlers {
		mux.Handle(pattern, h)
	}
	return serve(t, mux.ServeHTTP)
}
