package httpapi

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/scan"
)

func (s server) scan(w http.ResponseWriter, r *http.Request) {
	req, err := scanRequest(r.URL.Query())
	if err != nil {
		Fail(w, err)
		return
	}
	req.NoForward = noForward(r)
	if r.URL.Query().Get(api.QueryStream) == "true" {
		s.stream(w, r, req)
		return
	}
	answer, err := s.store.Scan(r.Context(), req)
	respond(w, inVersionOf(r, answer), err)
}

// stream sends the items of all pages, one in each line.
func (s server) stream(w http.ResponseWriter, r *http.Request, req scan.Request) {
	if req.Limit == 0 {
		req.Limit = api.MaxScanItems
	}
	out, begun := http.NewResponseController(w), false
	for {
		page, err := s.store.Scan(r.Context(), req)
		if err != nil && !begun {
			Fail(w, err)
			return
		}
		if !begun {
			begun = true
			w.Header().Set("Content-Type", "application/x-ndjson")
		}
		if ignoreUnsupported(out.SetWriteDeadline(time.Now().Add(answerTimeout))) != nil {
			return // the connection is closed
		}
		if err != nil {
			e := (*api.Error)(nil)
			if !errors.As(err, &e) {
				e = api.Errorf(api.CodeUnavailable, "%v", err)
			}
			writeLine(w, api.ErrorBody{Error: e})
			return
		}
		for _, item := range page.Items {
			writeLine(w, inVersionOf(r, item))
		}
		if page.Cursor == "" {
			return
		}
		req.Prefix, req.Partition, req.Cursor = nil, -1, page.Cursor
	}
}

func writeLine(w http.ResponseWriter, v any) {
	line, _ := api.Marshal(v)          // plain data can always be encoded
	_, _ = w.Write(append(line, '\n')) // it fails only if the client has disconnected
}

// scanRequest reads the query of a scan.
func scanRequest(query url.Values) (req scan.Request, err error) {
	req.Partition = -1
	for name, values := range query {
		value := values[0]
		switch {
		case name == api.QueryPrefix:
			req.Prefix = []byte(value)
		case name == api.QueryCursor:
			req.Cursor = value
		case name == api.QueryLimit:
			req.Limit, err = number(name, value, 1, api.MaxScanItems)
		case name == api.QueryPartition:
			req.Partition, err = number(name, value, 0, 1<<31-1)
		case name == api.QueryNewer && (value == "true" || value == "false"):
			req.Newer = value == "true"
		case name == api.QueryValues && (value == "true" || value == "false"):
			req.KeysOnly = value == "false"
		case name == api.QueryStream && (value == "true" || value == "false"):
		case name == api.QueryNewer, name == api.QueryValues, name == api.QueryStream:
			err = api.Errorf(api.CodeBadRequest, "query %s: %q is neither true nor false", name, value)
		}
		if err != nil {
			return req, err
		}
	}
	return req, nil
}

// number parses a query parameter that is a whole number from least to most.
func number(name, value string, least, most int) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < least || n > most {
		return 0, api.Errorf(api.CodeBadRequest, "query %s: %q is not a whole number from %d to %d", name, value, least, most)
	}
	return n, nil
}
