package rest

import (
	"fmt"
	"net/http"
	"strings"
)

// Table finds the route that decides about the admission of a request. It never changes.
//
// The table compares decoded paths, and lets a variable span several segments. So it finds a route for
// every request that [NewRouter] passes to a handler, however the path is spelled.
//
// Invariant: routes that can match the same path have the same Role and AllKeys. Otherwise a client
// could spell a path so that one route admits the request, and the other serves it.
type Table struct {
	entries []entry
}

// entry matches the paths that begin with prefix and end with suffix. If it is exact, it matches only
// prefix.
type entry struct {
	route          Route
	prefix, suffix string
	exact          bool
}

// undeclared has the defaults of all fields.
var undeclared Route

// NewTable returns the table of the routes. The error names a route that is declared wrongly.
func NewTable(routes ...Route) (*Table, error) {
	t := new(Table)
	for _, route := range routes {
		if !strings.HasPrefix(route.Path, "/v1/") || strings.Count(route.Path, "{") > 1 {
			return nil, fmt.Errorf("route %s: the path must begin with /v1/, and have at most one variable", route.Path)
		}
		added := newEntry(route)
		for _, other := range t.entries {
			if route.Path == other.route.Path {
				return nil, fmt.Errorf("route %s: it is declared twice: list all methods in one route", route.Path)
			}
			sameRights := route.Role == other.route.Role && route.AllKeys == other.route.AllKeys
			if !sameRights && (added.covers(other) || other.covers(added)) {
				return nil, fmt.Errorf("routes %s and %s: their paths overlap, so they need the same Role and AllKeys", other.route.Path, route.Path)
			}
		}
		t.entries = append(t.entries, added)
	}
	return t, nil
}

func newEntry(route Route) entry {
	prefix, variable, hasVariable := strings.Cut(route.Path, "{")
	e := entry{route: route, prefix: prefix, exact: !hasVariable && !route.Subtree}
	if !route.Subtree {
		_, e.suffix, _ = strings.Cut(variable, "}")
	}
	return e
}

// covers reports whether all paths of other begin like those of e.
func (e *entry) covers(other entry) bool {
	return !e.exact && strings.HasPrefix(other.prefix, e.prefix)
}

func (e *entry) matches(path string) bool {
	if e.exact {
		return path == e.prefix
	}
	return strings.HasPrefix(path, e.prefix) && strings.HasSuffix(path, e.suffix)
}

// Find returns the route that matches most of the request's path. For an undeclared path, all fields
// of the route are zero. The caller must not change it.
func (t *Table) Find(r *http.Request) *Route {
	found := &undeclared
	longest := 0
	for i := range t.entries {
		e := &t.entries[i]
		length := len(e.prefix) + len(e.suffix)
		if length > longest && e.matches(r.URL.Path) {
			found = &e.route
			longest = length
		}
	}
	return found
}

// Routes returns all routes, in the order of their declaration.
func (t *Table) Routes() []Route {
	routes := make([]Route, len(t.entries))
	for i, e := range t.entries {
		routes[i] = e.route
	}
	return routes
}
