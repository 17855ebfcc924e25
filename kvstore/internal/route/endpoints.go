package route

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// maxForwardedJSON limits the response of an endpoint that has no limit of its own.
const maxForwardedJSON = 9 << 20

// Forwarding completes an endpoint with what a node needs to call the HTTP API of another node on
// behalf of a client. The other node does not forward the RPC again, and responds before its
// deadline. The errors of the RPC are those of package api, or [peer.NotExecuted] if it should be
// retried.
func Forwarding[Q, A any](e peer.Endpoint[Q, A]) *peer.Endpoint[Q, A] {
	e.Header = forwardingHeaders
	e.DecodeError = func(r *peer.Refusal) error { return decodeRemoteError(e.Method, r) }
	e.MaxAnswerBytes = cmp.Or(e.MaxAnswerBytes, maxForwardedJSON)
	return &e
}

func forwardingHeaders(ctx context.Context, h http.Header) {
	h.Set(kvwire.HeaderAPIVersion, api.Version)
	h.Set(kvwire.HeaderNoForward, "1")
	if deadline, ok := ctx.Deadline(); ok {
		left := max(1, time.Until(deadline).Milliseconds())
		h.Set(kvwire.HeaderTimeout, strconv.FormatInt(left, 10))
	}
}

func decodeRemoteError(method string, r *peer.Refusal) error {
	var body api.ErrorBody
	if json.Unmarshal(r.Body, &body) == nil && body.Error != nil {
		return remoteError(body.Error)
	}
	if method == http.MethodGet {
		return &peer.NotExecuted{Cause: fmt.Errorf("unexpected answer of the primary: %s", r.StatusLine())}
	}
	return api.Errorf(api.CodeOutcomeUnknown, "unexpected answer of the primary: %s", r.StatusLine())
}
