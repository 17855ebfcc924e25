package kvstore_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/testworld"
)

func TestCutsAndChangesNeedTheRightToReadAllKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		for name, tc := range map[string]struct {
			prefixes  []string
			databases []int
			want      int
		}{"all": {nil, nil, http.StatusOK}, "some": {[]string{"app/"}, nil, http.StatusForbidden}, "first": {nil, []int{0}, http.StatusForbidden}} {
			token, err := w.Users().Put(t.Context(), api.User{Name: name, Role: api.RoleReadOnly, Prefixes: tc.prefixes, Databases: tc.databases})
			must(t, err)
			for request, body := range map[string]string{"GET " + api.PathCut: "", "POST " + api.PathChanges: `{"logs":[{"partition":0}]}`} {
				status, answer := w.Send(identity.Login{Token: token}, request, strings.NewReader(body))
				if status != tc.want || strings.Contains(answer, `"lsn"`) != (tc.want == http.StatusOK) {
					t.Errorf("%s for %s keys: %d %s", request, name, status, answer)
				}
			}
		}
	})
}
