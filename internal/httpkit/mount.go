package httpkit

import (
	"net/http"
	"strings"
)

// This file is for the routes of a node's port that an application also serves below a prefix of
// its own server.

// WithoutPrefix returns the request as if the client had sent it to the node's port. ClusterKit.Forward
// sends the path of RequestURI, and the port of the primary does not know the prefix.
func WithoutPrefix(r *http.Request) *http.Request {
	if sent, _, _ := strings.Cut(r.RequestURI, "?"); sent == r.URL.EscapedPath() {
		return r
	}
	r = r.WithContext(r.Context()) // a shallow copy
	r.RequestURI = r.URL.RequestURI()
	return r
}
