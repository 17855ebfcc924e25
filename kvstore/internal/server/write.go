package server

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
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
		rest.Fail(w, err)
		return
	}
	if result, ok := s.execute(w, r, c); ok {
		setVersion(w, result.Version)
		rest.WriteJSON(w, result)
	}
}

// operation returns the command for the operation in the query. It refuses
// arguments that the operation does not support. If it ignored a delta in the
// body, for example, the client would add 1 without noticing.
func operation(r *http.Request) (api.Command, error) {
	query := r.URL.Query()
	c := api.Command{Op: api.Op(query.Get(kvwire.QueryOp))}
	switch {
	case c.Op == "":
		return c, api.Errorf(api.CodeBadRequest, "query %s is missing: use %s; or store a value with PUT", kvwire.QueryOp, httpkit.OrList(command.Operations))
	case !slices.Contains(command.Operations, c.Op):
		return c, api.Errorf(api.CodeBadRequest, "query %s: unknown operation %q, use %s", kvwire.QueryOp, c.Op, httpkit.OrList(command.Operations))
	case r.ContentLength != 0 && !c.Op.TakesValue():
		return c, api.Errorf(api.CodeBadRequest, "body: %s must not have one; its arguments belong in the query, as %s and %s", c.Op, kvwire.QueryDelta, kvwire.QueryTTL)
	case query.Has(kvwire.QueryDelta) && c.Op != api.OpIncrement:
		return c, api.Errorf(api.CodeBadRequest, "query %s: only %s supports it", kvwire.QueryDelta, api.OpIncrement)
	case query.Has(kvwire.QueryTTL) && c.Op != api.OpSet && c.Op != api.OpExpire:
		return c, api.Errorf(api.CodeBadRequest, "query %s: only %s and %s support it", kvwire.QueryTTL, api.OpSet, api.OpExpire)
	case c.Op == api.OpExpire && !query.Has(kvwire.QueryTTL) && r.Header.Get(kvwire.HeaderTTL) == "":
		return c, api.Errorf(api.CodeBadRequest, "query %s is missing: use %s=30m, or %[1]s=0 for no expiry", kvwire.QueryTTL, kvwire.QueryTTL)
	}
	c.Report = c.Op == api.OpSet || c.Op == api.OpDelete
	if c.Op != api.OpIncrement {
		return c, nil
	}
	c.Delta = 1
	if query.Has(kvwire.QueryDelta) {
		var err error
		if c.Delta, err = strconv.ParseInt(query.Get(kvwire.QueryDelta), 10, 64); err != nil {
			return c, api.Errorf(api.CodeBadRequest, "query %s: %q is not a 64-bit integer", kvwire.QueryDelta, query.Get(kvwire.QueryDelta))
		}
	}
	return c, nil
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
		c.TTL, err = rest.TimeToLive(r, c.Op)
	}
	if err == nil && c.Op.TakesValue() {
		c.Value, err = rest.ReadValue(w, r)
		s.store.Refused(req, string(c.Op), key, err)
	}
	if err == nil && c.Op == api.OpSet {
		err = checkWholeValue(r.Header, len(c.Value))
	}
	b := api.Batch{Commands: []api.Command{c}}
	if err == nil {
		b.ID, err = rest.RequestID(r.Header)
	}
	var results []api.Result
	if err == nil {
		results, err = s.executeBatch(r, req, b)
	}
	if err != nil {
		rest.Fail(w, err)
		return api.Result{}, false
	}
	return results[0], true
}

// checkWholeValue returns an error if a header says that the body is only a part of the value.
func checkWholeValue(h http.Header, length int) error {
	for _, name := range []string{"Content-Range", "Range"} {
		value := h.Get(name)
		if value == "" {
			continue
		}
		span, total, _ := strings.Cut(strings.TrimLeft(strings.TrimPrefix(value, "bytes"), " ="), "/")
		coversBody := span == "0-" || span == fmt.Sprintf("0-%d", length-1) || span == "*" && total == "0"
		nothingFollows := total == "" || total == "*" || total == strconv.Itoa(length)
		if !coversBody || !nothingFollows {
			return api.Errorf(api.CodeBadRequest, "header %s: partial writes are not supported: send the whole value, or use the Redis command SETRANGE", name)
		}
	}
	return nil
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

// checkIfMatch evaluates the header If-Match of a read, which may list several versions.
func checkIfMatch(h http.Header, version string) error {
	lists := h["If-Match"]
	if len(lists) == 0 || lists[0] == "" {
		return nil
	}
	for tag := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		tag = strings.TrimPrefix(strings.TrimSpace(tag), "W/") // a proxy that compresses responses adds it
		if tag == "*" || strings.Trim(tag, `"`) == version {
			return nil
		}
	}
	return api.Errorf(api.CodeConditionFailed, "header If-Match: the value has the version %q", version).With("version", version)
}

func unquote(tag string) (version string, ok bool) {
	if len(tag) < 3 || tag[0] != '"' || tag[len(tag)-1] != '"' {
		return "", false
	}
	version = tag[1 : len(tag)-1]
	return version, !strings.ContainsAny(version, `", `)
}

// setVersion sets the headers for the version of a value, if there is one.
func setVersion(w http.ResponseWriter, version string) {
	if version != "" {
		w.Header().Set(kvwire.HeaderVersion, version)
		w.Header().Set("ETag", `"`+version+`"`)
	}
}
