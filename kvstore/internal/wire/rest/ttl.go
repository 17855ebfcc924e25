package rest

import (
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// TimeToLive returns the time to live in milliseconds, or 0 for no expiry.
func TimeToLive(r *http.Request, op api.Op) (int64, error) {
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

// headerTTL returns the time to live of a request with the deprecated [api.HeaderTTL].
func headerTTL(r *http.Request, op api.Op) (int64, error) {
	ttl, err := Milliseconds(r.Header, api.HeaderTTL)
	switch {
	case r.URL.Query().Has(api.QueryTTL):
		return 0, api.Errorf(api.CodeBadRequest, "header %s and query %s: use only the query", api.HeaderTTL, api.QueryTTL)
	case op == api.OpSet, op == api.OpExpire:
		return ttl, err
	case op == api.OpDelete:
		return 0, err
	default:
		return 0, api.Errorf(api.CodeBadRequest, "header %s: only %s and %s support it", api.HeaderTTL, api.OpSet, api.OpExpire)
	}
}
