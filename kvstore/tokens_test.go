package kvstore_test

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// onAnonymousNodes runs a test on an anonymous node with a join token, and on one without. The node has
// the keys app/key and other, and a user that may only read the first.
func onAnonymousNodes(t *testing.T, test func(t *testing.T, w *testworld.World, token string)) {
	for name, joinToken := range map[string]string{"no join token": "", "join token": "a token that all nodes of the cluster share"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := testworld.Start(t, func(control *clusterkit.Options, o *kvstore.Options) {
					control.Token = joinToken
					o.Anonymous = true
				})
				token := w.CreateUser(api.User{Name: "reader", Role: api.RoleReadOnly, Prefixes: []string{"app/"}})
				admin := w.RawRedis()
				admin.Do(rawredis.Steps("MSET app/key value other value"))
				test(t, w, token)
				if got := admin.Do(rawredis.Steps("GET other"))[0].Text; got != "value" {
					t.Errorf("the key outside the prefix has the value %q", got)
				}
			})
		})
	}
}

func TestAnAnonymousNodeChecksEveryTokenOverHTTP(t *testing.T) {
	onAnonymousNodes(t, func(t *testing.T, w *testworld.World, token string) {
		want := func(status int, authorization, request string) {
			t.Helper()
			if got, body := w.Send(identity.Login{}, request, nil, "Authorization", authorization); got != status {
				t.Errorf("%s with %.12q: status %d, want %d: %s", request, authorization, got, status, body)
			}
		}
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("reader:"+token))
		for _, valid := range []string{"Bearer " + token, "bearer " + token, basic} {
			want(http.StatusOK, valid, "GET /v1/kv/app/key")
			for _, request := range []string{"GET /v1/kv/other", "DELETE /v1/kv/other", "DELETE /v1/kv/app/key", "GET " + kvwire.PathUsers, "POST /moves/pause", "POST /cluster/join"} {
				want(http.StatusForbidden, valid, request)
			}
		}
		for _, invalid := range []string{"Bearer " + token[:len(token)-1], "Bearer", token} {
			want(http.StatusUnauthorized, invalid, "DELETE /v1/kv/other")
		}
		w.DeleteUser("reader")
		want(http.StatusUnauthorized, "Bearer "+token, "DELETE /v1/kv/other")
	})
}

func TestAnAnonymousNodeChecksEveryTokenOfARedisClient(t *testing.T) {
	onAnonymousNodes(t, func(t *testing.T, w *testworld.World, token string) {
		for _, tc := range []struct{ login, reply, read, write string }{
			{"AUTH " + token, "OK", "value", "NOPERM"},
			{"AUTH reader " + token, "OK", "value", "NOPERM"},
			{"HELLO 2 AUTH default " + token, "", "value", "NOPERM"},
			// redis-cli continues after a failed AUTH.
			{"AUTH " + token + "x", "WRONGPASS", "NOAUTH", "NOAUTH"},
			{"AUTH wrong", "WRONGPASS", "NOAUTH", "NOAUTH"},
			{"HELLO 2 AUTH stranger " + token, "WRONGPASS", "NOAUTH", "NOAUTH"},
		} {
			conn := w.RawRedis()
			for _, step := range [][2]string{{tc.login, tc.reply}, {"GET app/key", tc.read}, {"DEL other", tc.write}} {
				if got := conn.Do(rawredis.Steps(step[0]))[0].Text; !strings.HasPrefix(got, step[1]) {
					t.Errorf("after %.14s, %.14s returns %q, want %s", tc.login, step[0], got, step[1])
				}
			}
		}
	})
}
