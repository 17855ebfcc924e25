//go:build compat

package compat

import (
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// description is the OpenAPI document that a node serves. The tests of each release hold
// it against the routers.
type description struct {
	Paths      map[string]map[string]json.RawMessage
	Components struct {
		Parameters map[string]parameter
		Schemas    map[string]struct{ Properties map[string]json.RawMessage }
	}
}

type parameter struct {
	Ref      string `json:"$ref"`
	Name, In string
}

func (n node) describe(t *testing.T) (d description) {
	t.Helper()
	must(t, json.Unmarshal([]byte(n.call(t, http.MethodGet, "/openapi.json").body), &d))
	return d
}

func (d description) fields() (names []string) {
	for name, schema := range d.Components.Schemas {
		for field := range schema.Properties {
			names = append(names, name+"."+field)
		}
	}
	return names
}

// requests returns lines like "GET /v1/scan?limit=1": one for each method of a route, and
// one for each of its query parameters.
func (d description) requests(t *testing.T) []string {
	t.Helper()
	lines := []string{"GET /"} // the console
	for route, methods := range d.Paths {
		for method, text := range methods {
			if method == "parameters" {
				continue
			}
			line := strings.ToUpper(method) + " " + route
			if lines = append(lines, line); method == "get" {
				lines = append(lines, "HEAD "+route)
			}
			var operation struct{ Parameters []parameter }
			must(t, json.Unmarshal(text, &operation))
			for _, p := range operation.Parameters {
				if p.Ref != "" {
					p = d.Components.Parameters[path.Base(p.Ref)]
				}
				if p.In == "query" {
					lines = append(lines, line+"?"+p.Name+"=1")
				}
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

var placeholder = regexp.MustCompile(`\{\w+\}`)

// requireRoutes sends the same requests to both nodes. Each one that reaches a handler
// of the old node must reach one today, and must succeed if it did.
func requireRoutes(t *testing.T, old, today node) {
	routed := 0
	for _, line := range old.describe(t).requests(t) {
		method, target, _ := strings.Cut(placeholder.ReplaceAllString(line, "x"), " ")
		was, is := old.call(t, method, target), today.call(t, method, target)
		if was.unrouted() {
			continue
		}
		routed++
		if is.unrouted() || was.ok() && is.status != was.status {
			t.Errorf("%s had status %d, and now has %d: %s", line, was.status, is.status, is.body)
		}
	}
	requireAtLeast(t, "requests", routed, 80)
	for _, target := range []string{"/absent", "/v1/absent", "/v1/users/x/absent", "/v1/batch", "/v1/scan?absent=1", "/v1/kv/x?absent=1"} {
		if r := today.call(t, http.MethodGet, target); !r.unrouted() {
			t.Errorf("unrouted does not recognize the response to GET %s: %v", target, r)
		}
	}
}

var unknown = regexp.MustCompile(`no such endpoint|unknown parameter|takes no parameters`)

// unrouted reports whether the node does not know the path, the method or a parameter.
// The status alone does not tell, because a missing key has 404 too.
func (r response) unrouted() bool {
	return r.status == http.StatusMethodNotAllowed || !r.ok() && unknown.MatchString(r.body)
}
