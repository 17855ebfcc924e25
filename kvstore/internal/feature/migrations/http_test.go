package migrations

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// fakeMigrations has one copy, and records changes of the throttle.
type fakeMigrations struct {
	change api.Throttle
	reset  bool
	err    error
}

func (f *fakeMigrations) MigrationsOf(_ context.Context, node string) (api.Migrations, error) {
	return api.Migrations{Node: node, Migrations: []api.Migration{{Partition: "partition-3", Phase: "waiting"}}, Giving: []api.Giving{}}, f.err
}

func (f *fakeMigrations) Progress(context.Context) (api.Progress, error) {
	return api.Progress{}, f.err
}

func (f *fakeMigrations) Throttle(_ context.Context, change api.Throttle) error {
	f.change = change
	return f.err
}

func (f *fakeMigrations) ResetThrottle(context.Context) error {
	f.reset = true
	return f.err
}

func TestMigrations(t *testing.T) {
	for _, tc := range []struct {
		method, path, body string
		err                error
		status             int
		answer             string
	}{
		{method: "GET", path: kvwire.PathMigrations, status: 200, answer: `"phase":"waiting"`},
		{method: "GET", path: kvwire.PathMigrations + "?node=n2", status: 200, answer: `"node":"n2"`},
		{method: "GET", path: kvwire.PathMigrations + "?node=n2", err: api.ErrUnavailable, status: 503, answer: "unavailable"},
		{method: "POST", path: kvwire.PathMigrations, status: 405, answer: "use GET"},
		{method: "PUT", path: kvwire.PathThrottle, body: `{"bytes_per_second":1048576}`, status: 204},
		{method: "PUT", path: kvwire.PathThrottle, body: `{"bytes_per_second":1}`, status: 400, answer: "bytes_per_second is 1: use 65536"},
		{method: "PUT", path: kvwire.PathThrottle, body: `{"rate":1}`, status: 400, answer: "rate"},
		{method: "PUT", path: kvwire.PathThrottle, body: strings.Repeat(" ", 5000), status: 413, answer: "4096"},
		{method: "PUT", path: kvwire.PathThrottle, body: `{}`, err: api.ErrUnavailable, status: 503, answer: "unavailable"},
		{method: "PUT", path: kvwire.PathThrottle, body: `{}`, err: api.ErrOutcomeUnknown, status: 504, answer: "outcome_unknown"},
		{method: "DELETE", path: kvwire.PathThrottle, status: 204},
		{method: "GET", path: kvwire.PathMigrations + "?x=1", status: 400, answer: "query x: "},
		{method: "PUT", path: kvwire.PathThrottle + "?copies=3", body: `{}`, status: 400, answer: "query copies: "},
		{method: "DELETE", path: kvwire.PathThrottle, body: `{"copies":3}`, status: 400, answer: "body: a DELETE request must not have one"},
		{method: "GET", path: kvwire.PathThrottle, status: 405, answer: "use PUT, DELETE"},
	} {
		t.Run(tc.method+" "+tc.path+" "+tc.answer, func(t *testing.T) {
			of := &fakeMigrations{err: tc.err}
			r := rest.NewRouter(migrationRoutes{of: of, limits: of}.routes()...)
			req := httptest.NewRequestWithContext(t.Context(), tc.method, tc.path, strings.NewReader(tc.body))
			w := httptest.NewRecorder()
			r.ServeHTTP(w, req)
			body := w.Body.String()
			if w.Code != tc.status || !strings.Contains(body, tc.answer) {
				t.Errorf("answered %d %s, want %d %s", w.Code, body, tc.status, tc.answer)
			}
			if tc.status >= 400 && !json.Valid([]byte(body)) {
				t.Errorf("the error is %q", body)
			}
			changed := of.reset || of.change != api.Throttle{}
			if changed != (tc.status == 204) {
				t.Errorf("changed: %v", changed)
			}
		})
	}
}
