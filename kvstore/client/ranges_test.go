package client

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The last request of a deletion may be refused, but earlier ones have deleted keys.
func TestDeleteRangeAddsItsSteps(t *testing.T) {
	for _, tc := range []struct {
		status  int
		last    string
		deleted int64
		err     error
	}{
		{http.StatusOK, `{"matched":3,"deleted":2}`, 7, nil},
		{http.StatusForbidden, `{"error":{"code":"forbidden"}}`, 5, api.ErrOutcomeUnknown},
		{http.StatusGatewayTimeout, `{"error":{"code":"outcome_unknown","details":{"deleted":"1"}}}`, 6, api.ErrOutcomeUnknown},
	} {
		addr, _ := fakeNode(t, func(w http.ResponseWriter, r *http.Request, _ int64) {
			switch q := r.URL.Query(); {
			case r.Method != http.MethodDelete || q.Get(kvwire.QueryPrefix) != "a/" || q.Get(kvwire.QueryEnd+kvwire.Base64Suffix) != "YS__":
				t.Errorf("%s %s", r.Method, r.URL)
			case q.Get(kvwire.QueryCursor) == "":
				fmt.Fprint(w, `{"matched":5,"deleted":5,"cursor":"next"}`)
			default:
				w.WriteHeader(tc.status)
				fmt.Fprint(w, tc.last)
			}
		})
		deleted, err := newClient(t, addr).DeleteRange(t.Context(), Range{Prefix: "a/", End: "a/\xff"}, DeleteRangeOptions{})
		if deleted != tc.deleted || !errors.Is(err, tc.err) {
			t.Errorf("after %s: %d, %v", tc.last, deleted, err)
		}
	}
}
