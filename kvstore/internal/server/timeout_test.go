package server

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// timedStore reports the timeout of its requests.
type timedStore struct {
	Store
	timeout time.Duration
	bounded bool
}

func (s *timedStore) Execute(ctx context.Context, _ route.Client, _ api.Batch) ([]api.Result, error) {
	var end time.Time
	if end, s.bounded = ctx.Deadline(); s.bounded {
		s.timeout = time.Until(end)
	}
	return []api.Result{{}}, nil
}

// A request ends before the client's timeout.
func TestClientsTimeout(t *testing.T) {
	for _, tc := range []struct {
		header  string
		status  int
		bounded bool
		atMost  time.Duration
	}{
		{"", http.StatusNoContent, false, 0},
		{"800", http.StatusNoContent, true, 700 * time.Millisecond},
		{"60000", http.StatusNoContent, true, 59800 * time.Millisecond},
		{"0", http.StatusBadRequest, false, 0},
		{"-5", http.StatusBadRequest, false, 0},
		{"soon", http.StatusBadRequest, false, 0},
		{"99999999999999999999", http.StatusBadRequest, false, 0},
	} {
		t.Run(tc.header, func(t *testing.T) {
			store := &timedStore{}
			r := rest.NewRouter(KeyRoutes(store)...)
			req := httptest.NewRequest(http.MethodDelete, kvwire.PathKV+"k", nil)
			if tc.header != "" {
				req.Header.Set(kvwire.HeaderTimeout, tc.header)
			}
			w := httptest.NewRecorder()
			r.ServeHTTP(w, req)
			if w.Code != tc.status || store.bounded != tc.bounded || store.timeout > tc.atMost {
				t.Errorf("status %d, bounded %v by %v; want %d, %v by at most %v", w.Code, store.bounded, store.timeout, tc.status, tc.bounded, tc.atMost)
			}
		})
	}
}
