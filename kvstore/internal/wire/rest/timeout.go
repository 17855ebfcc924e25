package rest

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// answerMargin is the maximum time by which the server answers before the
// client's timeout.
const answerMargin = 200 * time.Millisecond

// Timeout says what limits the time of the requests of a [Route].
type Timeout int

const (
	// ClientTimeout is like NodeTimeout. In addition, the context of a request ends shortly before the
	// timeout that the client names in [kvwire.HeaderTimeout].
	ClientTimeout Timeout = iota
	// NodeTimeout allows [httpkit.ResponseTimeout] for the response, and ends a request whose body stops arriving.
	NodeTimeout
	// NoTimeout leaves all limits to the handler.
	NoTimeout
)

func (t Timeout) apply(next http.Handler) http.Handler {
	switch t {
	case ClientTimeout:
		return LimitTime(applyClientTimeout(next))
	case NodeTimeout:
		return LimitTime(next)
	default:
		return next
	}
}

// LimitTime sets the deadline for the response, and ends a request whose body stops
// arriving.
func LimitTime(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if httpkit.RenewDeadline(w, 0) != nil {
			return // the connection is closed
		}
		next.ServeHTTP(w, httpkit.KeepMoving(w, r))
	})
}

// applyClientTimeout applies the client's timeout, minus a margin, to the request. So the
// client receives an error that says what happened. If the client timed out
// first, it would have to treat the outcome as unknown.
func applyClientTimeout(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ms, err := Milliseconds(r.Header, kvwire.HeaderTimeout)
		if err != nil {
			Fail(w, err)
			return
		}
		if ms == 0 {
			next.ServeHTTP(w, r)
			return
		}
		timeout := time.Duration(ms) * time.Millisecond
		ctx, cancel := context.WithTimeout(r.Context(), WithoutMargin(timeout))
		defer cancel()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// WithoutMargin returns the part of a client's timeout that leaves time for the answer.
func WithoutMargin(timeout time.Duration) time.Duration {
	return timeout - min(timeout/8, answerMargin)
}
