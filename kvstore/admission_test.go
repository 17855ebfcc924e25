package kvstore

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// declaredRoutes returns the routes of a node with all features.
func declaredRoutes(t *testing.T) *rest.Table {
	return unstarted(t, clusterkit.Options{}, Options{}).node.routes
}

func roleFor(routes *rest.Table, method, path string) api.Role {
	r := httptest.NewRequest(method, path, nil)
	return neededRole(routes.Find(r), r)
}

func TestNeededRole(t *testing.T) {
	routes := declaredRoutes(t)
	for request, want := range map[string]api.Role{
		"GET /v1/kv/key":                                api.RoleReadOnly,
		"PUT /v1/kv/key":                                api.RoleReadOnly, // the store checks each key
		"POST /v1/batch":                                api.RoleReadOnly,
		"GET /cluster":                                  api.RoleReadOnly,
		"POST /nodes/a/drain":                           api.RoleOperator,
		"POST /v1/partitions/partition-0/verify":        api.RoleOperator,
		"PUT /v1/migrations/throttle":                   api.RoleOperator,
		"POST /partitions/partition-0/accept-data-loss": api.RoleAdmin,
		"PUT /metadata/kvstore.user.a":                  api.RoleAdmin,
		"GET /v1/users/":                                api.RoleAdmin,
		"PUT /%76%31/users/me":                          api.RoleAdmin,
		"PUT /unknown":                                  api.RoleOperator,
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := roleFor(routes, method, path); got != want {
			t.Errorf("%s needs %s, want %s", request, got, want)
		}
	}
}

// The role depends on the decoded path and on whether the method reads. That holds for wrong methods
// and unknown paths too.
func TestNeededRoleOfEveryMethod(t *testing.T) {
	routes := declaredRoutes(t)
	const reader, writer, operator, admin = api.RoleReadOnly, api.RoleReadWrite, api.RoleOperator, api.RoleAdmin
	for _, tc := range []struct {
		paths          string
		toRead, others api.Role
	}{
		{"/v1/kv/ /v1/kv/a/b /v1/kv/a/accept-data-loss /v1/kv/../users/a /v1/%6Bv/a /v1/kv%2Fa", reader, reader},
		{"/v1/batch /v1/mget /v1/keys /v1/%6Beys /v1/backup/changes /v1/backup%2Fchanges /v1/backup/lease", reader, reader},
		{"/v1/locks/ /v1/locks/a /v1/locks/a/accept-data-loss /v1/locks%2Fa", reader, reader},
		{"/v1/users/ /v1/users/a /v1/users/a/token /v1/users/a/b/c /v1/users/../kv/a /%76%31/users/a /v1/users%2Fa", admin, admin},
		{"/metadata /metadata/a /metadatas /%6Detadata/a", admin, admin},
		{"/clusterkit/debug/settings /clusterkit/%64ebug/goroutines /clusterkit%2Fdebug/map", admin, admin},
		{"/v1/scan /v1/count /v1/watch /v1/stream /v1/history /v1/busy /v1/backup/cut", reader, operator},
		{"/v1/migrations /v1/migrations/throttle /v1/partitions /v1/partitions/partition-0/verify", reader, operator},
		{"/v1/kv /v1/locks /v1/users /v1/batch/ /v1/mget/a /v1/keys/ /v1/backup/changes/ //v1/kv/a /V1/kv/a /v1/ /unknown", reader, operator},
		{"/cluster /nodes/a/drain /moves/cancel /metrics /openapi.json /cluster/min-epoch/", reader, operator},
		{"/cluster/min-epoch /cluster/min%2Depoch", reader, writer},
		{"/partitions/partition-0/accept-data-loss /v1/partitions/a/accept-data-loss /a%2Faccept-data-loss", reader, admin},
	} {
		for path := range strings.FieldsSeq(tc.paths) {
			for method := range strings.FieldsSeq("GET HEAD PUT POST PATCH DELETE OPTIONS FROB get") {
				want := tc.others
				if method == "GET" || method == "HEAD" {
					want = tc.toRead
				}
				if got := roleFor(routes, method, path); got != want {
					t.Errorf("%s %s needs %s, want %s", method, path, got, want)
				}
			}
		}
	}
}

func TestWhatAdmissionKnowsOfARequest(t *testing.T) {
	routes := declaredRoutes(t)
	for request, want := range map[string]string{
		"GET /v1/kv/a":                        "",
		"PUT /v1/kv/a?wait=1s":                "",
		"GET /v1/scan":                        "",
		"GET /v1/backup/cut":                  "",
		"PUT /v1/backup/lease":                "all keys",
		"GET /v1/quarantine/a/items":          "all keys",
		"PUT /v1/quarantine/a%2Fitems":        "all keys",
		"POST /cluster/min-epoch":             "all keys",
		"GET /v1/watch":                       "lasts",
		"HEAD /v1/%77atch":                    "lasts",
		"POST /v1/watch":                      "",
		"GET /cluster?wait=1s":                "lasts",
		"POST /v1/locks/a":                    "",
		"POST /v1/locks/a?wait=1s":            "lasts",
		"POST /v1/partitions/a/verify":        "lasts",
		"GET /v1/partitions/a/verify":         "",
		"GET /v1/partitions":                  "while starting",
		"GET /v1/history":                     "while starting",
		"POST /v1/migrations":                 "while starting",
		"PUT /v1/migrations/throttle":         "",
		"POST /partitions/a/accept-data-loss": "",
	} {
		method, target, _ := strings.Cut(request, " ")
		r := httptest.NewRequest(method, target, nil)
		declared := routes.Find(r)
		var got []string
		if coversAllKeys(declared, r) {
			got = append(got, "all keys")
		}
		if lastsLong(declared, r) {
			got = append(got, "lasts")
		}
		if declared.WhileStarting {
			got = append(got, "while starting")
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: %q, want %q", request, got, want)
		}
	}
}
