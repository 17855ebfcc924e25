package scan

import (
	"net/http"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// This file serves scans in API version 0, in whose JSON all keys and values are base64.

// These types lack the JSON methods of package api, so their bytes are base64.
type (
	legacyItem api.ScanItem
	legacyPage api.ScanAnswer
)

// laterParameters are the query parameters that version 0 lacks, besides those in base64.
var laterParameters = []string{api.QueryStream, api.QueryValues, api.QuerySorted, api.QueryReverse, api.QueryStart, api.QueryEnd}

// scanInLegacy reports whether version 0 had this scan.
func scanInLegacy(r *http.Request) bool {
	query := r.URL.Query()
	for name := range query {
		if slices.Contains(laterParameters, name) || strings.HasSuffix(name, api.Base64Suffix) {
			return false
		}
	}
	return r.Method == http.MethodGet && !IsSorted(query.Get(api.QueryCursor))
}

// itemInVersionOf returns what to encode as an item in the answer to a request.
func itemInVersionOf(r *http.Request, item api.ScanItem) any {
	if rest.IsLegacy(r) {
		return legacyItem(item)
	}
	return item
}

// pageInVersionOf returns what to encode as the answer to a request.
func pageInVersionOf(r *http.Request, page api.ScanAnswer) any {
	if !rest.IsLegacy(r) {
		return page
	}
	items := make([]legacyItem, len(page.Items))
	for i, item := range page.Items {
		items[i] = legacyItem(item)
	}
	return struct {
		Items []legacyItem `json:"items"`
		legacyPage
	}{items, legacyPage(page)}
}
