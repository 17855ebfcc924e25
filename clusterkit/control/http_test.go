package control

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/apitest"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// TestHandlerBeforeTheCluster sends requests to a node that was not started.
func TestHandlerBeforeTheCluster(t *testing.T) {
	ck := newStopped(t)
	for _, tt := range []struct {
		method, path, body string
		status             int
		code               any
	}{
		{"GET", "/health", "", 200, nil},
		{"GET", "/livez", "", 200, nil},
		{"GET", "/health/detailed", "", 200, nil},
		{"GET", "/metrics", "", 200, nil},
		{"GET", "/consensus/stats", "", 200, nil},
		{"GET", "/openapi.json", "", 200, nil},
		{"GET", "/readyz", "", 503, "not_ready"},
		{"GET", "/cluster", "", 503, "no_cluster"},
		{"GET", "/partitions", "", 503, "no_cluster"},
		{"GET", "/partitions/stats", "", 503, "no_cluster"},
		{"GET", "/partitions/key?key=a", "", 503, "no_cluster"},
		{"GET", "/nodes/node-1", "", 503, "no_cluster"},
		{"GET", "/consensus/leader", "", 503, "no_leader"},
		{"POST", "/moves/plan", "", 503, "no_cluster"},
		{"POST", "/moves/pause", "", 503, "stopped"},
		{"POST", "/nodes/node-1/drain", "", 503, "stopped"},
		{"POST", "/partitions/partition-0/accept-data-loss", `{"node":"node-1","epoch":1}`, 503, "no_cluster"},
		{"POST", "/partitions/partition-0/move", `{"primary":"node-1"}`, 503, "no_cluster"},
		{"POST", "/cluster/join", fmt.Sprintf(`{"protocol":%d,"node_id":"node-9","store":"s","raft_addr":"127.0.0.1:1"}`, protocol.Latest), 503, "no_leader"},
	} {
		got := serve(t, ck, httptest.NewRequest(tt.method, tt.path, strings.NewReader(tt.body)))
		if got.Status != tt.status || got.Code() != tt.code {
			t.Errorf("%s %s: %d %v, want %d with %v", tt.method, tt.path, got.Status, got.Body, tt.status, tt.code)
		}
	}
	verbose := serve(t, ck, httptest.NewRequest(http.MethodGet, "/readyz?verbose", nil))
	checks := verbose.Body["error"].(map[string]any)["checks"].([]any)
	if first := checks[0].(map[string]any); len(checks) != 6 || first["name"] != "running" || first["status"] != "failed" || first["reason"] == "" {
		t.Errorf("%v", verbose.Body)
	}
	if ck.GetPrimary(nil) != nil || ck.GetReplicas(nil) != nil || ck.GetNodes(nil) != nil || ck.IsPrimary(nil) || ck.IsReplica(nil) || ck.HoldsLease() {
		t.Error("a node without a map answers for no partition")
	}
}

// TestReadinessIsTheLease checks that a readiness check fails exactly when the
// node may not act as a primary.
func TestReadinessIsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck := startReady(t, aloneOptions(t))
		failed := func() string {
			for _, c := range (apiNode{ck}).Readiness() {
				if c.Status == httpapi.CheckFailed {
					return c.Name
				}
			}
			return ""
		}
		if got := failed(); got != "" {
			t.Errorf("%s fails on a node that is ready", got)
		}
		held := ck.node.Session.Lease.Load()
		ck.node.Session.Lease.Store(&lease.Lease{Session: held.Session})
		if got := failed(); got != "lease" && !ck.HoldsLease() {
			t.Errorf("without a lease %q fails", got)
		}
		ck.life.End(fault.ErrLeft)
		if got := failed(); got != "membership" {
			t.Errorf("out of the cluster %q fails", got)
		}
		if got := serve(t, ck, httptest.NewRequest(http.MethodGet, "/livez?verbose", nil)); got.Status != 503 || got.Code() != "not_ready" {
			t.Errorf("/livez of a node that is out of the cluster: %d %v", got.Status, got.Body)
		}
		stop(t, ck)
	})
}

// TestEveryRouteIsDescribed checks that every route has a description, and
// every description a route.
func TestEveryRouteIsDescribed(t *testing.T) {
	ck := newStopped(t)
	served := make(map[string]bool)
	if err := ck.api.Router.Walk(func(route *mux.Route, _ *mux.Router, _ []*mux.Route) error {
		path, err := route.GetPathTemplate()
		if err != nil {
			return err
		}
		for _, method := range route.GetHandler().(*httpkit.Methods).Names {
			if method != http.MethodHead {
				served[strings.ToLower(method)+" "+path] = true
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	described := make(map[string]bool)
	ids := make(map[any]bool)
	for path := range apitest.APISpec().At("paths") {
		for method := range apitest.APISpec().At("paths", path) {
			described[method+" "+path] = true
			ids[apitest.APISpec().At("paths", path, method)["operationId"]] = true
		}
	}
	for operation := range served {
		if !described[operation] {
			t.Errorf("%s is served and not described", operation)
		}
	}
	for operation := range described {
		if !served[operation] {
			t.Errorf("%s is described and not served", operation)
		}
	}
	if len(ids) != len(described) {
		t.Errorf("%d operations have %d IDs", len(described), len(ids))
	}
}
