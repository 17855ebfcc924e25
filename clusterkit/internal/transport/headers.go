package transport

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// The middleware of an application runs twice for a forwarded request: on this node before Forward,
// and on the primary. This file keeps its effects from adding up.

// clientURL returns the URL with the path that the client has sent. A middleware such as
// [http.StripPrefix] changes only r.URL, and a request that the application has made has no RequestURI.
func clientURL(r *http.Request) *url.URL {
	u := *r.URL
	if sent, err := url.ParseRequestURI(r.RequestURI); err == nil {
		u.Path, u.RawPath = sent.Path, sent.RawPath
	}
	return &u
}

// compresses reports whether a middleware on this node has announced that it compresses the response.
func compresses(local http.Header) bool { return local.Get("Content-Encoding") != "" }

// preferPrimary removes the values from the local response header that the primary's replaces. The
// others stay, because the primary's port may lack the middleware that has set them.
func preferPrimary(local, primary http.Header) {
	if compresses(local) {
		primary.Del("Content-Length")
	}
	for name, values := range primary {
		switch name {
		case "Content-Encoding": // the body has passed both encoders, and the primary's comes first
			primary[name] = slices.Concat(values, local[name])
			delete(local, name)
		case "Set-Cookie":
			local[name] = slices.DeleteFunc(slices.Clone(local[name]), func(cookie string) bool {
				return slices.ContainsFunc(values, func(other string) bool { return cookieName(other) == cookieName(cookie) })
			})
		case "Vary":
			local[name] = slices.DeleteFunc(slices.Clone(local[name]), func(value string) bool { return hasAllTokens(values, value) })
		default:
			delete(local, name)
		}
	}
}

func cookieName(setCookie string) string {
	name, _, _ := strings.Cut(setCookie, "=")
	return name
}

// hasAllTokens reports whether the values of a header have each token of a comma-separated list.
func hasAllTokens(values []string, list string) bool {
	isSeparator := func(r rune) bool { return r == ',' || r == ' ' }
	have := strings.FieldsFunc(strings.ToLower(strings.Join(values, ",")), isSeparator)
	for token := range strings.FieldsFuncSeq(strings.ToLower(list), isSeparator) {
		if !slices.Contains(have, token) {
			return false
		}
	}
	return true
}
