package httpapi

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file translates API version 0, in whose JSON all keys and values are base64.

// decode decodes the body of a request in the version of that request.
func decode(r *http.Request, body []byte, into json.Unmarshaler) error {
	if isLegacy(r) {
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
		err, legacyVersion, api.HeaderAPIVersion, api.Version)
}

// These types lack the JSON methods of package api, so their bytes are base64.
type (
	legacyKeys struct {
		Keys [][]byte `json:"keys"`
	}
	legacyResult api.Result
	legacyItem   api.ScanItem
	legacyPage   api.ScanAnswer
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
		c.Value, c.TTL, c.KeepTTL, c.Report = l.Value, l.TTL, l.KeepTTL, l.Report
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
	if !isLegacy(r) {
		return answer
	}
	switch a := answer.(type) {
	case api.Result:
		return legacyResult(a)
	case api.ScanItem:
		return legacyItem(a)
	case api.BatchAnswer:
		results := make([]legacyResult, len(a.Results))
		for i, result := range a.Results {
			results[i] = legacyResult(result)
		}
		return map[string][]legacyResult{"results": results}
	case api.ScanAnswer:
		items := make([]legacyItem, len(a.Items))
		for i, item := range a.Items {
			items[i] = legacyItem(item)
		}
		return struct {
			Items []legacyItem `json:"items"`
			legacyPage
		}{items, legacyPage(a)}
	default:
		return answer
	}
}

// ignoresExtras reports whether the request has version 0, and may have unknown query
// parameters and a needless body in that version.
func ignoresExtras(r *http.Request) bool {
	path := r.URL.Path
	return isLegacy(r) && (path == api.PathBatch || path == api.PathMGet || strings.HasPrefix(path, api.PathKV) && r.Method != http.MethodPost)
}

// headerTTL returns the time to live of a request with the deprecated [api.HeaderTTL].
func headerTTL(r *http.Request, op api.Op) (int64, error) {
	ttl, err := milliseconds(r.Header, api.HeaderTTL)
	switch {
	case r.URL.Query().Has(api.QueryTTL):
		return 0, api.Errorf(api.CodeBadRequest, "header %s and query %s: use only the query", api.HeaderTTL, api.QueryTTL)
	case op == api.OpSet, op == api.OpExpire:
		return ttl, err
	case op == api.OpDelete, isLegacy(r):
		return 0, err
	default:
		return 0, api.Errorf(api.CodeBadRequest, "header %s: only %s and %s support it", api.HeaderTTL, api.OpSet, api.OpExpire)
	}
}
