package kvstore

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/console/webpage"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/server"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// recoverPanics answers a request that panics with an error. If the response has begun, it
// breaks the connection, so that the client does not take a part for the whole.
func (n *Node) recoverPanics(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := &httpkit.Recorder{ResponseWriter: w}
		defer func() {
			value := recover()
			if value == nil {
				return
			}
			if err, _ := value.(error); errors.Is(err, http.ErrAbortHandler) {
				panic(value)
			}
			err := n.core.Router.Recovered(value)
			if answer.Status != 0 {
				panic(http.ErrAbortHandler)
			}
			clear(w.Header())
			rest.Fail(w, err)
		}()
		next.ServeHTTP(answer, r)
	})
}

// resetIfCut makes an incomplete response over HTTP/1.0 end with a reset, even if the process is
// killed. Such a response ends with its connection, so a part would look like all
// of it. nginx uses HTTP/1.0 with a plain proxy_pass.
func resetIfCut(routes *rest.Table, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoAtLeast(1, 1) || !routes.Find(r).ResetIfCut {
			next.ServeHTTP(w, r)
			return
		}
		conn, ok := connlimit.ConnOf(r).(interface{ SetLinger(seconds int) error })
		resets := ok && conn.SetLinger(0) == nil
		next.ServeHTTP(w, r)
		if resets && http.NewResponseController(w).Flush() == nil {
			_ = conn.SetLinger(-1) // it fails only if the connection is closed
		}
	})
}

// leaveRoom refuses client requests while most connections of the port are busy.
// The remaining connections are reserved for other nodes, health checks and
// operators.
func leaveRoom(conns *connlimit.Limit, fromNode func(*http.Request) bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		forwarded := r.Header.Get(kvwire.HeaderNoForward) != "" && fromNode(r)
		if forwarded || strings.HasPrefix(r.URL.Path, engine.Path) && fromNode(r) {
			conns.Keep(r)
		}
		ofClient := strings.HasPrefix(r.URL.Path, "/v1/") && !forwarded
		hasRoom := !conns.Crowded() || !ofClient && !r.URL.Query().Has("wait")
		if hasRoom && !connlimit.Replaced(r) {
			next.ServeHTTP(w, r)
			return
		}
		// Without this deadline the server would wait for the rest of the body.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now())
		w.Header().Set("Connection", "close")
		rest.Fail(w, api.Errorf(api.CodeUnavailable, "this node has too many clients, the request was not executed: retry, or use another node"))
	})
}

// handler returns all that a request passes on the HTTP port. Each step wraps the ones before it, so a
// request goes through them from the bottom to the top.
func (n *Node) handler(conns *connlimit.Limit) http.Handler {
	h := n.router()
	h = server.CheckVersion(n.checkUnversioned, h)
	h = resetIfCut(n.routes, h)
	h = server.Offer(h)
	h = n.admit(h)
	h = server.CheckCluster(n.ck, h)
	h = server.AwaitStart(n.core.Router, n.routes, h)
	h = n.application.before(h, n.checkApplicationHost)
	h = leaveRoom(conns, n.ck.FromNode, h)
	h = n.announceEnd(h)
	return n.recoverPanics(h)
}

// router returns the handler for the key-value API, the cluster API and the traffic
// between nodes.
func (n *Node) router() http.Handler {
	r := rest.NewRouter(n.routes.Routes()...)
	peers := r.NewRoute().Subrouter()
	peers.Use(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(w, httpkit.KeepMoving(w, r))
		})
	})
	internal := http.NewServeMux()
	for _, f := range n.features.all {
		f.PeerRoutes(internal)
	}
	n.peerCalls = peer.NewSharedServer(n.recoverPanics(internal))
	peers.Handle(peer.SharedPath, n.peerCalls)
	internal.Handle(engine.Path, n.core.Engine.Handler())
	peers.PathPrefix(engine.Path).Handler(internal)
	r.Handle(binaryconn.Path, n.binary)
	server.RegisterOpenAPI(r, control.OpenAPI())
	server.RegisterUnknown(r)
	page := webpage.ForStore()
	r.Path("/").Methods(http.MethodGet, http.MethodHead).Handler(page)
	r.PathPrefix(webpage.Path).Methods(http.MethodGet, http.MethodHead).Handler(page)
	r.PathPrefix("/").Handler(announceStore(n.ck.Handler()))
	return r
}

// announceStore tells clusterkit and its clients that this port also serves the store. [Node.admit] has
// already checked the sender.
func announceStore(control http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(protocol.StoreHeader, protocol.WithStore)
		control.ServeHTTP(w, identity.Admitted(r))
	})
}
