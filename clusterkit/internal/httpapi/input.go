package httpapi

import (
	"fmt"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// input declares what an endpoint reads from a request, besides the path.
type input struct {
	parameters []string
	body       bool
	// creates is set if the endpoint stores a new value, for which a client may expect a condition or an expiry.
	creates bool
}

// query is the input of an endpoint with these query parameters and no body.
func query(parameters ...string) input { return input{parameters: parameters} }

// check wraps an endpoint, and rejects requests with a part that the endpoint must not ignore.
func (in input) check(next Endpoint) Endpoint {
	return func(w *Responder, r *http.Request) error {
		traits := httpkit.Action
		if in.creates {
			traits = httpkit.Idempotent
		}
		if !in.body && !httpkit.IsRead(r) {
			traits |= httpkit.Bodyless
		}
		err := httpkit.LenientQuery(r, traits, in.parameters...)
		if err == nil {
			err = httpkit.CheckRequest(r, traits)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", fault.ErrBadRequest, err)
		}
		return next(w, r)
	}
}
