package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// This file translates API version 0, in whose JSON all keys and values are base64.

// decode decodes the body of a request in the version of that request.
func decode(r *http.Request, body []byte, into json.Unmarshaler) error {
	if rest.IsLegacy(r) {
		switch into := into.(type) {
		case *api.Batch:
			return explainLegacy(decodeLegacyBatch(body, into))
		case *api.Keys:
			return explainLegacy(api.Unmarshal(body, (*legacyKeys)(into)))
		}
	}
	return into.UnmarshalJSON(body)
}

func explainLegacy(err error) error {
	if err == nil {
		return nil
	}
	return api.Errorf(api.CodeBadRequest, "body: %v: this request was read as API version %s (see LEGACY_JSON), with keys and values in base64; for text, upgrade the client or send the header %s: %s",
		err, rest.LegacyVersion, api.HeaderAPIVersion, api.Version)
}

// These types lack the JSON methods of package api, so their bytes are base64.
type (
	legacyKeys struct {
		Keys [][]byte `json:"keys"`
	}
	legacyResult api.Result
)

func decodeLegacyBatch(body []byte, into *api.Batch) error {
	var batch struct {
		ID       *api.RequestID  `json:"id"`
		Commands []legacyCommand `json:"commands"`
	}
	if err := api.Unmarshal(body, &batch); err != nil {
		return err
	}
	into.ID = batch.ID
	for _, c := range batch.Commands {
		if c.Op == api.OpCheck {
			return errors.New(`op: unknown operation "check"`)
		}
		into.Commands = append(into.Commands, c.command())
	}
	return nil
}

// legacyCommand has an empty value and a delta of 0 if the JSON leaves them out.
type legacyCommand struct {
	api.Command
	Key   []byte `json:"key"`
	Value []byte `json:"value"`
}

// command drops the fields that the operation does not support. Version 0 ignores them.
func (l legacyCommand) command() api.Command {
	c := api.Command{Op: l.Op, Key: l.Key, If: l.If, Version: l.Version}
	switch c.Op {
	case api.OpSet:
		c.Value = l.Value
		c.TTL = l.TTL
		c.KeepTTL = l.KeepTTL
		c.Report = l.Report
	case api.OpDelete:
		c.Report = l.Report
	case api.OpIncrement:
		c.Delta = l.Delta
	case api.OpAppend:
		c.Value = l.Value
	case api.OpExpire:
		c.TTL = l.TTL
	default:
	}
	return c
}

// inVersionOf returns what to encode as the answer to a request.
func inVersionOf(r *http.Request, answer any) any {
	if !rest.IsLegacy(r) {
		return answer
	}
	switch a := answer.(type) {
	case api.Result:
		return legacyResult(a)
	case api.BatchAnswer:
		results := make([]legacyResult, len(a.Results))
		for i, result := range a.Results {
			results[i] = legacyResult(result)
		}
		return map[string][]legacyResult{"results": results}
	default:
		return answer
	}
}

// laxInLegacy marks a method for which version 0 ignores harmless query parameters and a needless body.
func laxInLegacy(method rest.Method) rest.Method {
	method.LaxInLegacy = true
	return method
}

// keyInLegacy reports whether version 0 had this request for a single key.
func keyInLegacy(r *http.Request) bool {
	query := r.URL.Query()
	return !query.Has(api.QueryTTL) && api.Op(query.Get(api.QueryOp)) != api.OpCheck
}

// batchInLegacy reports whether version 0 had this request for several keys.
func batchInLegacy(r *http.Request) bool { return r.Method == http.MethodPost }
