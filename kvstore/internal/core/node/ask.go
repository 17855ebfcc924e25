package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// maxForwarded limits the size of an answer.
const maxForwarded = api.MaxAnswerJSON

// forwarder sends HTTP requests to other nodes.
type forwarder struct{ client *engine.Client }

// do sends one request, once. If a write may have reached the primary but got
// no answer, its outcome is unknown.
func (f *forwarder) do(ctx context.Context, method, addr, path string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, bytes.NewReader(request))
	if err != nil {
		return nil, &engine.NotExecuted{Cause: err}
	}
	req.Header.Set(api.HeaderAPIVersion, api.Version)
	req.Header.Set(api.HeaderNoForward, "1")
	deadline, _ := ctx.Deadline()
	req.Header.Set(api.HeaderTimeout, strconv.FormatInt(max(1, time.Until(deadline).Milliseconds()), 10))
	resp, body, err := f.client.Do(req, maxForwarded)
	switch {
	case errors.Is(err, engine.ErrOutcomeUnknown):
		return nil, errNoAnswer(addr, true)
	case err != nil:
		return nil, err
	case resp.StatusCode < 300:
		return body, nil
	default:
		return nil, answered(method, resp, body)
	}
}

// answered converts an error response into an error.
func answered(method string, resp *http.Response, body []byte) error {
	var e api.ErrorBody
	if err := json.Unmarshal(body, &e); err != nil || e.Error == nil {
		if method == http.MethodGet {
			return &engine.NotExecuted{Cause: fmt.Errorf("unexpected answer of the primary: %s", resp.Status)}
		}
		e.Error = api.Errorf(api.CodeOutcomeUnknown, "unexpected answer of the primary: %s", resp.Status)
	}
	return refusal(e.Error)
}
