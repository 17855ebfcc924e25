package rest

import (
	"net/http"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// TimeToLive returns the time to live in milliseconds, or 0 for no expiry.
func TimeToLive(r *http.Request, op api.Op) (int64, error) {
	if r.Header.Get(kvwire.HeaderTTL) != "" {
		return headerTTL(r, op)
	}
	query := r.URL.Query()
	value := query.Get(kvwire.QueryTTL)
	if !query.Has(kvwire.QueryTTL) || op == api.OpExpire && value == "0" {
		return 0, nil
	}
	ttl, err := time.ParseDuration(value)
	ms := ttl.Milliseconds()
	_, notNumber := strconv.ParseUint(value, 10, 64)
	switch {
	case notNumber == nil && value != "0":
		err = api.Errorf(api.CodeBadRequest, "query %s: %q has no unit: use %ss or %sms", kvwire.QueryTTL, value, value, value)
	case err != nil:
		err = api.Errorf(api.CodeBadRequest, "query %s: %q is not a duration such as 10s, 500ms or 1h30m", kvwire.QueryTTL, value)
	case ms < 1 || ms > api.MaxTTL:
		err = api.Errorf(api.CodeBadRequest, "query %s: %q is out of range: use 1ms to %dh, or leave it out for no expiry", kvwire.QueryTTL, value, api.MaxTTL/3600_000)
	}
	return ms, err
}

// headerTTL returns the time to live of a request with the deprecated [kvwire.HeaderTTL].
func headerTTL(r *http.Request, op api.Op) (int64, error) {
	ttl, err := Milliseconds(r.Header, kvwire.HeaderTTL)
	switch {
	case r.URL.Query().Has(kvwire.QueryTTL):
		return 0, api.Errorf(api.CodeBadRequest, "header %s and query %s: use only the query", kvwire.HeaderTTL, kvwire.QueryTTL)
	case op == api.OpSet, op == api.OpExpire:
		return ttl, err
	case op == api.OpDelete:
		return 0, err
	default:
		return 0, api.Errorf(api.CodeBadRequest, "header %s: only %s and %s support it", kvwire.HeaderTTL, api.OpSet, api.OpExpire)
	}
}
