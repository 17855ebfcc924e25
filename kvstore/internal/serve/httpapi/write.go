package httpapi

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

func (s server) put(w http.ResponseWriter, r *http.Request) {
	result, ok := s.execute(w, r, api.Command{Op: api.OpSet})
	if ok {
		setVersion(w, result.Version)
		w.WriteHeader(http.StatusNoContent)
	}
}

func (s server) delete(w http.ResponseWriter, r *http.Request) {
	if _, ok := s.execute(w, r, api.Command{Op: api.OpDelete}); ok {
		w.WriteHeader(http.StatusNoContent)
	}
}

// operate executes the operation in the query and returns its complete result.
func (s server) operate(w http.ResponseWriter, r *http.Request) {
	c, err := operation(r)
	if err != nil {
		Fail(w, err)
		return
	}
	if result, ok := s.execute(w, r, c); ok {
		setVersion(w, result.Version)
		writeJSON(w, inVersionOf(r, result))
	}
}

// operation returns the command for the operation in the query. It refuses
// arguments that the operation does not support. If it ignored a delta in the
// body, for example, the client would add 1 without noticing.
func operation(r *http.Request) (api.Command, error) {
	query := r.URL.Query()
	c := api.Command{Op: api.Op(query.Get(api.QueryOp))}
	switch {
	case c.Op == "":
		return c, api.Errorf(api.CodeBadRequest, "query %s: it is missing, use %s; or store a value with PUT", api.QueryOp, orList(command.Operations))
	case !slices.Contains(command.Operations, c.Op):
		return c, api.Errorf(api.CodeBadRequest, "query %s: unknown operation %q, use %s", api.QueryOp, c.Op, orList(command.Operations))
	case r.ContentLength != 0 && !c.Op.TakesValue():
		return c, api.Errorf(api.CodeBadRequest, "body: %s must not have one; its arguments belong in the query, as %s and %s", c.Op, api.QueryDelta, api.QueryTTL)
	case query.Has(api.QueryDelta) && c.Op != api.OpIncrement:
		return c, api.Errorf(api.CodeBadRequest, "query %s: only %s supports it", api.QueryDelta, api.OpIncrement)
	case query.Has(api.QueryTTL) && c.Op != api.OpSet && c.Op != api.OpExpire:
		return c, api.Errorf(api.CodeBadRequest, "query %s: only %s and %s support it", api.QueryTTL, api.OpSet, api.OpExpire)
	case c.Op == api.OpExpire && !query.Has(api.QueryTTL) && r.Header.Get(api.HeaderTTL) == "" && !isLegacy(r):
		return c, api.Errorf(api.CodeBadRequest, "query %s: it is missing: use %s=30m, or %[1]s=0 for no expiry", api.QueryTTL, api.QueryTTL)
	}
	c.Report = c.Op == api.OpSet || c.Op == api.OpDelete
	if c.Op != api.OpIncrement {
		return c, nil
	}
	c.Delta = 1
	if query.Has(api.QueryDelta) {
		var err error
		if c.Delta, err = strconv.ParseInt(query.Get(api.QueryDelta), 10, 64); err != nil {
			return c, api.Errorf(api.CodeBadRequest, "query %s: %q is not a 64-bit integer", api.QueryDelta, query.Get(api.QueryDelta))
		}
	}
	return c, nil
}

// timeToLive returns the time to live in milliseconds, or 0 for no expiry.
func timeToLive(r *http.Request, op api.Op) (int64, error) {
	if r.Header.Get(api.HeaderTTL) != "" {
		return headerTTL(r, op)
	}
	query := r.URL.Query()
	value := query.Get(api.QueryTTL)
	if !query.Has(api.QueryTTL) || op == api.OpExpire && value == "0" {
		return 0, nil
	}
	ttl, err := time.ParseDuration(value)
	ms := ttl.Milliseconds()
	_, notNumber := strconv.ParseUint(value, 10, 64)
	switch {
	case notNumber == nil && value != "0":
		err = api.Errorf(api.CodeBadRequest, "query %s: %q has no unit: use %ss or %sms", api.QueryTTL, value, value, value)
	case err != nil:
		err = api.Errorf(api.CodeBadRequest, "query %s: %q is not a duration such as 10s, 500ms or 1h30m", api.QueryTTL, value)
	case ms < 1 || ms > api.MaxTTL:
		err = api.Errorf(api.CodeBadRequest, "query %s: %q is out of range: use 1ms to %dh, or leave it out for no expiry", api.QueryTTL, value, api.MaxTTL/3600_000)
	}
	return ms, err
}

// orList joins words in the form "a, b or c".
func orList[S ~string](words []S) string {
	var b strings.Builder
	for i, word := range words {
		switch {
		case i == 0:
		case i == len(words)-1:
			b.WriteString(" or ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(string(word))
	}
	return b.String()
}

// execute completes the command with the key, value, conditions and time to live
// of the request, and executes it. If that fails, it writes the error and returns
// false.
func (s server) execute(w http.ResponseWriter, r *http.Request, c api.Command) (api.Result, bool) {
	req, key, ok := request(w, r)
	if !ok {
		return api.Result{}, false
	}
	c.Key = key
	err := conditions(r.Header, &c)
	if err == nil {
		c.TTL, err = timeToLive(r, c.Op)
	}
	if err == nil && c.Op.TakesValue() {
		c.Value, err = readValue(w, r)
	}
	b := api.Batch{Commands: []api.Command{c}}
	if err == nil {
		b.ID, err = requestID(r.Header)
	}
	var results []api.Result
	if err == nil {
		results, err = s.store.Execute(r.Context(), req, b)
	}
	if err != nil {
		Fail(w, err)
		return api.Result{}, false
	}
	return results[0], true
}

// conditions reads the conditions of the request from its headers.
func conditions(h http.Header, c *api.Command) error {
	match, noneMatch := h.Values("If-Match"), h.Values("If-None-Match")
	switch {
	case len(match)+len(noneMatch) > 1:
		return api.Errorf(api.CodeBadRequest, "headers If-Match and If-None-Match: use only one of them, once")
	case len(match) == 1 && match[0] == "*":
		c.If = api.IfPresent
	case len(match) == 1:
		version, ok := unquote(match[0])
		if !ok {
			return api.Errorf(api.CodeBadRequest, "header If-Match: %q is neither * nor one quoted version, like an ETag", match[0])
		}
		c.If, c.Version = api.IfVersion, version
	case len(noneMatch) == 1 && noneMatch[0] != "*":
		return api.Errorf(api.CodeBadRequest, "header If-None-Match: %q is not supported, use *", noneMatch[0])
	case len(noneMatch) == 1:
		c.If = api.IfAbsent
	}
	return nil
}

func unquote(tag string) (version string, ok bool) {
	if len(tag) < 3 || tag[0] != '"' || tag[len(tag)-1] != '"' {
		return "", false
	}
	version = tag[1 : len(tag)-1]
	return version, !strings.ContainsAny(version, `", `)
}

// requestID returns the ID of the request, or nil if it has none.
func requestID(h http.Header) (*api.RequestID, error) {
	client, seq := h.Get(api.HeaderClient), h.Get(api.HeaderSeq)
	if client == "" && seq == "" {
		return nil, nil
	}
	n, err := strconv.ParseUint(seq, 10, 64)
	if client == "" || err != nil {
		return nil, api.Errorf(api.CodeBadRequest, "headers %s and %s: set both, the second to an unsigned 64-bit integer", api.HeaderClient, api.HeaderSeq)
	}
	return &api.RequestID{Client: client, Seq: n}, nil
}

// milliseconds returns the positive number in a header, or 0 if the header is not
// set.
func milliseconds(h http.Header, name string) (int64, error) {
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

// setVersion sets the headers for the version of a value, if there is one.
func setVersion(w http.ResponseWriter, version string) {
	if version != "" {
		w.Header().Set(api.HeaderVersion, version)
		w.Header().Set("ETag", `"`+version+`"`)
	}
}
