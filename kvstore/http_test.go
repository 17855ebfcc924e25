package kvstore

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// When clients use most of the connections, further requests of clients are
// refused. Requests of other nodes, health checks and operators are still
// served.
func TestRoomIsLeftForNodes(t *testing.T) {
	const most = 8
	conns := connlimit.New(most)
	served := leaveRoom(conns, func(*http.Request) bool { return true }, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	ask := func(method, target, header string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(method, target, nil), httptest.NewRecorder()
		if header != "" {
			r.Header.Set(header, "1")
		}
		served.ServeHTTP(w, r)
		return w
	}
	for range most {
		if w := ask("PUT", "/v1/kv/key", ""); w.Code != http.StatusOK {
			t.Fatalf("with room left: %d", w.Code)
		}
		conns.Add(io.NopCloser(new(strings.Reader))).SetBusy()
	}
	for _, tt := range []struct {
		method, target, header string
		status                 int
	}{
		{"PUT", "/v1/kv/key", "", http.StatusServiceUnavailable},
		{"GET", "/cluster?wait=30s", "", http.StatusServiceUnavailable},
		{"PUT", "/v1/kv/key", kvwire.HeaderNoForward, http.StatusOK},
		{"POST", "/internal/replication", "", http.StatusOK},
		{"POST", "/cluster/join", "", http.StatusOK},
		{"GET", "/livez", "", http.StatusOK},
	} {
		w := ask(tt.method, tt.target, tt.header)
		if w.Code != tt.status {
			t.Errorf("%s %s %s: %d, want %d", tt.method, tt.target, tt.header, w.Code, tt.status)
		}
		if w.Code != http.StatusOK && (!strings.Contains(w.Body.String(), `"unavailable"`) || w.Header().Get("Connection") != "close") {
			t.Errorf("%s %s: %v %s", tt.method, tt.target, w.Header(), w.Body)
		}
	}
}
