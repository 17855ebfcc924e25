package identity

import (
	"context"
	"net/http"
)

type admittedKey struct{}

// Admitted marks a request whose sender a part of this module has already checked, as the store does
// with its users. The HTTP API of clusterkit then asks for no token. No client can set the mark.
func Admitted(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), admittedKey{}, true))
}

// IsAdmitted reports whether the request is from [Admitted].
func IsAdmitted(r *http.Request) bool { return r.Context().Value(admittedKey{}) != nil }
