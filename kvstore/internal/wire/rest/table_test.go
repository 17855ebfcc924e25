package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestTableFindsTheRouteOfEverySpelling(t *testing.T) {
	table, err := NewTable(
		Route{Path: "/v1/one"},
		Route{Path: "/v1/tree/", Subtree: true},
		Route{Path: "/v1/things/{name}"},
		Route{Path: "/v1/things/{name}/part"},
	)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"/v1/one":               "/v1/one",
		"/v1/%6Fne":             "/v1/one",
		"/v1/one/":              "",
		"/v1/tree":              "",
		"/v1/tree/":             "/v1/tree/",
		"/v1/tree/../one":       "/v1/tree/",
		"/v1/things/a":          "/v1/things/{name}",
		"/v1/things/a%2Fb":      "/v1/things/{name}",
		"/v1/things/a%2Fb/part": "/v1/things/{name}/part",
	} {
		if got := table.Find(httptest.NewRequest(http.MethodGet, path, nil)).Path; got != want {
			t.Errorf("%s has the route %q, want %q", path, got, want)
		}
	}
}

func TestTableRefusesWrongDeclarations(t *testing.T) {
	for _, tc := range []struct {
		routes []Route
		want   string
	}{
		{[]Route{{Path: "/hello"}}, "begin with /v1/"},
		{[]Route{{Path: "/v1/{a}/{b}"}}, "one variable"},
		{[]Route{{Path: "/v1/a"}, {Path: "/v1/a"}}, "twice"},
		{[]Route{{Path: "/v1/a/{name}", Role: api.RoleAdmin}, {Path: "/v1/a/{name}/public"}}, "overlap"},
		{[]Route{{Path: "/v1/a/all", AllKeys: true}, {Path: "/v1/a/", Subtree: true}}, "overlap"},
	} {
		if _, err := NewTable(tc.routes...); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: got %v, want %q", tc.routes[0].Path, err, tc.want)
		}
	}
}
