package kvstore

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/server"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

type document struct {
	Paths map[string]map[string]struct {
		OperationID string
	}
	Components map[string]map[string]any
}

// TestDescription compares the OpenAPI description with the routes, in both directions.
func TestDescription(t *testing.T) {
	routes := declaredRoutes(t).Routes()
	r := rest.NewRouter()
	server.RegisterOpenAPI(r, control.OpenAPI())

	w := httptest.NewRecorder()
	r.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/openapi.json", nil))
	var doc document
	if err := json.Unmarshal(w.Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	if doc.Paths["/cluster"] == nil {
		t.Error("the endpoints of the control plane are missing")
	}
	for _, ref := range regexp.MustCompile(`"#/components/(\w+)/(\w+)"`).FindAllStringSubmatch(w.Body.String(), -1) {
		if doc.Components[ref[1]][ref[2]] == nil {
			t.Errorf("%s is not defined", ref[0])
		}
	}

	// A key or a name at the end of a path may contain slashes, so its route is a prefix.
	trailing := regexp.MustCompile(`\{\w+\}$`)
	described, ids := map[string]bool{}, map[string]bool{}
	for path, operations := range doc.Paths {
		for method, operation := range operations {
			if ids[operation.OperationID] {
				t.Errorf("two operations are called %s", operation.OperationID)
			}
			ids[operation.OperationID] = true
			if !strings.HasPrefix(path, "/v1/") {
				continue
			}
			described[strings.ToUpper(method)+" "+trailing.ReplaceAllString(path, "")] = true
		}
	}
	served := map[string]bool{}
	for _, route := range routes {
		for _, method := range route.Methods {
			if method.Name != http.MethodHead {
				served[method.Name+" "+trailing.ReplaceAllString(route.Path, "")] = true
			}
		}
	}
	for _, route := range slices.Sorted(maps.Keys(served)) {
		if !described[route] {
			t.Errorf("%s is not described", route)
		}
	}
	for _, route := range slices.Sorted(maps.Keys(described)) {
		if !served[route] {
			t.Errorf("%s is described, but there is no such route", route)
		}
	}
}
