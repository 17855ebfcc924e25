package rest

import (
	"net/http"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// NoForward reports whether the sender wants an error if another node is responsible.
func NoForward(r *http.Request) bool { return r.Header.Get(kvwire.HeaderNoForward) != "" }

// RequestID returns the ID of the request, or nil if it has none.
func RequestID(h http.Header) (*api.RequestID, error) {
	client, seq := h.Get(kvwire.HeaderClient), h.Get(kvwire.HeaderSeq)
	if client == "" && seq == "" {
		return nil, nil
	}
	n, err := strconv.ParseUint(seq, 10, 64)
	if client == "" || err != nil {
		return nil, api.Errorf(api.CodeBadRequest, "headers %s and %s: set both, the second to an unsigned 64-bit integer", kvwire.HeaderClient, kvwire.HeaderSeq)
	}
	return &api.RequestID{Client: client, Seq: n}, nil
}

// RequestIDWith is like [RequestID], for a request whose body may have an ID too. That one takes precedence.
func RequestIDWith(h http.Header, inBody *api.RequestID) (*api.RequestID, error) {
	if inBody != nil {
		return inBody, nil
	}
	return RequestID(h)
}

// Milliseconds returns the positive number in a header, or 0 if the header is not
// set.
func Milliseconds(h http.Header, name string) (int64, error) {
	value := h.Get(name)
	if value == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n <= 0 || n > api.MaxTTL {
		return 0, api.Errorf(api.CodeBadRequest, "header %s: %q is not a positive number of milliseconds, up to %d", name, value, int64(api.MaxTTL))
	}
	return n, nil
}
