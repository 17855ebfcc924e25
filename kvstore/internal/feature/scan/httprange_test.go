package scan

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

func TestRangeDeletionRefusesTheHeadersOfOtherWrites(t *testing.T) {
	router := rest.NewRouter(new(Scanner).Routes()...) // a request that reaches the store panics
	for name, value := range map[string]string{"If-Match": `"1.7"`, "If-None-Match": "*", kvwire.HeaderClient: "c", kvwire.HeaderSeq: "1"} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodDelete, kvwire.PathKeys+"?prefix=a", nil)
		r.Header.Set(name, value)
		router.ServeHTTP(w, r)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), name) {
			t.Errorf("with %s: %d %s", name, w.Code, w.Body)
		}
	}
}
