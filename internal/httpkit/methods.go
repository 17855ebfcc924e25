package httpkit

import (
	"net/http"
	"slices"
	"strings"
)

// IsRead reports whether the method of a request is GET or HEAD.
func IsRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// Methods passes each request for one path to the handler of its method.
type Methods struct {
	// NotAllowed handles all other methods. It calls [Methods.Allow], and responds with status 405.
	NotAllowed http.Handler
	// Names are the methods that [Methods.Add] has added, in that order.
	Names    []string
	handlers []http.Handler
}

// Add adds the handler of a method.
func (m *Methods) Add(name string, handler http.Handler) {
	m.Names = append(m.Names, name)
	m.handlers = append(m.handlers, handler)
}

// Allow sets the header Allow, and returns its value.
func (m *Methods) Allow(w http.ResponseWriter) string {
	allowed := strings.Join(m.Names, ", ")
	w.Header().Set("Allow", allowed)
	return allowed
}

// ServeHTTP implements [http.Handler].
func (m *Methods) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i := slices.Index(m.Names, r.Method)
	if i < 0 {
		m.NotAllowed.ServeHTTP(w, r)
		return
	}
	m.handlers[i].ServeHTTP(w, r)
}
