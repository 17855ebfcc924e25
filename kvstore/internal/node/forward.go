package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

const (
	// forwardTimeout covers all timeouts on the other node, with a margin.
	forwardTimeout = engine.RouteTimeout + commitTimeout + 2*time.Second
	// readTimeout is how long a read waits for one node. After that it is
	// retried, perhaps with another primary.
	readTimeout = time.Second
	// maxForwarded limits the size of an answer.
	maxForwarded = api.MaxAnswerJSON
)

// forwarder sends requests to primaries on other nodes.
type forwarder struct{ client *engine.Client }

func (f *forwarder) get(ctx context.Context, addr string, key []byte) (Value, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	body, header, err := f.do(ctx, http.MethodGet, addr, api.PathKV+url.PathEscape(string(key)), nil)
	ttl, _ := strconv.ParseInt(header.Get(api.HeaderTTL), 10, 64) // if the header is missing, the value does not expire
	return Value{Data: body, Version: parseVersion(header.Get(api.HeaderVersion)), TTL: ttl}, err
}

func (f *forwarder) execute(ctx context.Context, addr string, b api.Batch) ([]api.Result, error) {
	request, err := api.Marshal(b)
	if err != nil {
		return nil, &engine.NotExecuted{Cause: err}
	}
	reads := !slices.ContainsFunc(b.Commands, func(c api.Command) bool { return c.Op != api.OpGet })
	if reads {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readTimeout)
		defer cancel()
	}
	body, _, err := f.do(ctx, http.MethodPost, addr, api.PathBatch, request)
	if reads && errors.Is(err, api.ErrOutcomeUnknown) {
		return nil, &engine.NotExecuted{Cause: fmt.Errorf("the primary at %s did not answer", addr)}
	}
	if err != nil {
		return nil, err
	}
	var answer api.BatchAnswer
	if err := json.Unmarshal(body, &answer); err != nil || len(answer.Results) != len(b.Commands) {
		return nil, api.Errorf(api.CodeOutcomeUnknown, "the primary at %s sent an answer that cannot be decoded", addr)
	}
	return answer.Results, nil
}

// do sends one request, once. If a write may have reached the primary but got
// no answer, its outcome is unknown.
func (f *forwarder) do(ctx context.Context, method, addr, path string, request []byte) (body []byte, header http.Header, err error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, bytes.NewReader(request))
	if err != nil {
		return nil, nil, &engine.NotExecuted{Cause: err}
	}
	req.Header.Set(api.HeaderAPIVersion, api.Version)
	req.Header.Set(api.HeaderNoForward, "1")
	deadline, _ := ctx.Deadline()
	req.Header.Set(api.HeaderTimeout, strconv.FormatInt(max(1, time.Until(deadline).Milliseconds()), 10))
	resp, body, err := f.client.Do(req, maxForwarded)
	switch {
	case errors.Is(err, engine.ErrOutcomeUnknown):
		return nil, nil, api.Errorf(api.CodeOutcomeUnknown, "the primary at %s did not answer; the write may or may not have been executed", addr)
	case err != nil:
		return nil, nil, err
	case resp.StatusCode < 300:
		return body, resp.Header, nil
	default:
		return nil, nil, answered(method, resp, body)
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
	switch e.Error.Code {
	case api.CodeNotPrimary, api.CodeUnavailable:
		return &engine.NotExecuted{Cause: e.Error}
	default:
		return e.Error
	}
}

// FormatVersion returns a version in the format of [api.HeaderVersion].
func FormatVersion(v partition.Position) string { return command.Version(v) }

// parseVersion parses a version. It returns the zero position if the text is
// not valid.
func parseVersion(version string) partition.Position {
	epoch, lsn, _ := strings.Cut(version, ".")
	e, errEpoch := strconv.ParseUint(epoch, 10, 64)
	l, errLSN := strconv.ParseUint(lsn, 10, 64)
	if errEpoch != nil || errLSN != nil {
		return partition.Position{}
	}
	return partition.Position{Epoch: e, LSN: l}
}
