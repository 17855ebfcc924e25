package kvstore

import (
	"net/http"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status/refusals"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// hideKeysInMetrics answers GET /metrics for a user that may not read all keys. Such a user gets all
// metrics but the one whose labels have keys. All other requests go to control, the handler of clusterkit.
func hideKeysInMetrics(all prometheus.Gatherer, control http.Handler) http.Handler {
	if all == nil {
		return control
	}
	hasKeys := func(family *dto.MetricFamily) bool {
		return strings.HasSuffix(family.GetName(), refusals.MetricWithKeys)
	}
	withoutKeys := prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		return slices.DeleteFunc(families, hasKeys), err
	})
	scrape := promhttp.HandlerFor(withoutKeys, promhttp.HandlerOpts{})

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isScrape := r.URL.Path == "/metrics" && rest.IsRead(r)
		if isScrape && access.From(r.Context()).CheckPrefix(api.RoleReadOnly, api.AllDatabases, nil) != nil {
			scrape.ServeHTTP(w, r)
			return
		}
		control.ServeHTTP(w, r)
	})
}
