package server

import (
	"encoding/json"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

func (s server) batch(w http.ResponseWriter, r *http.Request) {
	var b api.Batch
	req, err := access.ClientOf(r)
	if err == nil {
		err = readJSON(w, r, &b, `{"commands":[{"op":"set","key":"greeting","value":"hello"}]}`)
	}
	if err == nil {
		b.ID, err = rest.RequestIDWith(r.Header, b.ID)
	}
	if err == nil {
		err = checkTTLHeader(r.Header, b)
	}
	if err != nil {
		s.store.Refused(req, "batch", nil, err)
		rest.Fail(w, err)
		return
	}
	results, err := s.executeBatch(r, req, b)
	rest.Respond(w, api.BatchAnswer{Results: results}, err)
}

// checkTTLHeader returns an error if a batch would store a key forever, although a header asks for an expiry.
func checkTTLHeader(h http.Header, b api.Batch) error {
	if ttl := h.Get(kvwire.HeaderTTL); ttl == "" || ttl == "0" {
		return nil
	}
	for _, c := range b.Commands {
		if (c.Op == api.OpSet || c.Op == api.OpExpire) && c.TTL == 0 {
			return api.Errorf(api.CodeBadRequest, "header %s: a batch does not apply it: use ttl_ms in each command", kvwire.HeaderTTL)
		}
	}
	return nil
}

func (s server) mget(w http.ResponseWriter, r *http.Request) {
	var keys api.Keys
	req, err := access.ClientOf(r)
	if err == nil {
		err = readJSON(w, r, &keys, `{"keys":["greeting"]}`)
	}
	if err != nil {
		s.store.Refused(req, "mget", nil, err)
		rest.Fail(w, err)
		return
	}
	results, err := s.store.MGet(r.Context(), req, keys.Keys)
	rest.Respond(w, api.BatchAnswer{Results: results}, err)
}

// readJSON decodes a body that is one JSON value. If that fails, the error shows the
// example. The types of package api refuse unknown fields themselves.
func readJSON(w http.ResponseWriter, r *http.Request, into json.Unmarshaler, example string) error {
	b, err := rest.ReadBody(w, r, api.MaxLargeBatchJSON)
	if err != nil {
		return err
	}
	if err := admitLists(r, b); err != nil {
		return err
	}
	return rest.WithExample(into.UnmarshalJSON(b), example)
}

// admitLists returns nil when the lists in the JSON of a batch may be decoded. Long ones wait for a turn,
// because an element of three bytes takes hundreds in memory.
func admitLists(r *http.Request, text []byte) error {
	if httpkit.CheckLists(text, limits.Small.Batch.Commands) == nil {
		return nil
	}
	if err := httpkit.CheckLists(text, api.MaxLargeBatchCommands); err != nil {
		return api.Errorf(api.CodeTooLarge, "%v", err)
	}
	return rest.TicketOf(r.Context()).AwaitTurn()
}
