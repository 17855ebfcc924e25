package kvstore_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

func TestChangesHaveOnlySelectedKeysThatTheUserMayRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		login := func(user api.User) identity.Login {
			token, err := w.Users().Put(t.Context(), user)
			must(t, err)
			return identity.Login{Token: token}
		}
		all := login(api.User{Name: "all", Role: api.RoleReadWrite})
		app := login(api.User{Name: "app", Role: api.RoleReadOnly, Prefixes: []string{"app/"}, Databases: []int{0, 1}})
		first := login(api.User{Name: "first", Role: api.RoleReadOnly, Databases: []int{0}})

		var cut api.Cut
		_, answer := w.Send(app, "GET "+kvwire.PathCut, nil)
		must(t, json.Unmarshal([]byte(answer), &cut))
		var logs []api.LogRange
		for partition, after := range cut.Positions {
			logs = append(logs, api.LogRange{Partition: partition, After: after})
		}
		keys := []string{"app/zero", "app/one?db=1", "secret"}
		for _, key := range keys {
			if status, answer := w.Send(all, "PUT /v1/kv/"+key, strings.NewReader("x")); status >= http.StatusBadRequest {
				t.Fatal(answer)
			}
		}

		for name, tc := range map[string]struct {
			user      identity.Login
			prefix    string
			databases []int
			status    int
			want      []string
		}{
			"all keys":            {all, "", nil, http.StatusOK, []string{"app/one", "app/zero", "secret"}},
			"the user's prefix":   {app, "app/", []int{0, 1}, http.StatusOK, []string{"app/one", "app/zero"}},
			"a wider prefix":      {app, "app", []int{0}, http.StatusForbidden, nil},
			"no prefix":           {app, "", []int{0}, http.StatusForbidden, nil},
			"the user's database": {first, "", []int{0}, http.StatusOK, []string{"app/zero", "secret"}},
			"another database":    {first, "", []int{0, 1}, http.StatusForbidden, nil},
			"all databases":       {first, "", nil, http.StatusForbidden, nil},
			"no such database":    {all, "", []int{-1}, http.StatusBadRequest, nil},
		} {
			body, err := json.Marshal(api.ChangesRequest{Logs: logs, Prefix: []byte(tc.prefix), Databases: tc.databases})
			must(t, err)
			status, answer := w.Send(tc.user, "POST "+kvwire.PathChanges, bytes.NewReader(body))
			var changes api.ChangesAnswer
			must(t, json.Unmarshal([]byte(answer), &changes))
			var got []string
			for _, log := range changes.Logs {
				for _, change := range log.Changes {
					got = append(got, string(change.Key))
				}
			}
			slices.Sort(got)
			if status != tc.status || !slices.Equal(got, tc.want) {
				t.Errorf("%s: %d %s", name, status, answer)
			}
		}
	})
}
