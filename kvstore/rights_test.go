package kvstore_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func TestWatchEndsWithTheTokenOfTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := identity.NewToken()
		w := testworld.Start(t, testworld.WithToken(old))
		next := w.Watch(w.HTTPAddr, identity.Login{JoinToken: old})
		must(t, w.ClusterKit.SetToken(identity.NewToken()))
		if _, err := next(); !errors.Is(err, api.ErrUnauthenticated) {
			t.Errorf("got %v", err)
		}
	})
}

func TestOpenRequestsEndWithTheRightsOfTheirUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t, testworld.WithToken(identity.NewToken())), t.Context()
		for _, tc := range []struct {
			name   string
			change func(name string) error
			want   *api.Error
		}{
			{"deleted", func(name string) error { return w.Users().Delete(ctx, name) }, api.ErrUnauthenticated},
			{"rotated", func(name string) error {
				_, once := w.Users().Rotate(ctx, name)
				_, twice := w.Users().Rotate(ctx, name)
				return errors.Join(once, twice)
			}, api.ErrUnauthenticated},
			{"narrowed", func(name string) error {
				_, err := w.Users().Put(ctx, api.User{Name: name, Role: api.RoleReadOnly, Prefixes: []string{"app/"}})
				return err
			}, api.ErrForbidden},
		} {
			token, err := w.Users().Put(ctx, api.User{Name: tc.name, Role: api.RoleAdmin})
			must(t, err)
			login, statuses := identity.Login{Token: token}, make(chan int, 2)
			send := func(request string, body io.Reader, header ...string) {
				status, _ := w.Send(login, request, body, header...)
				statuses <- status
			}
			next := w.Watch(w.HTTPAddr, login)
			go send("GET /metadata?wait=1m&version=1000000", http.NoBody)
			await.True(t, "the long poll", func() bool { return w.Metric("clusterkit_http_waiting_requests") == 1 })
			body, upload := io.Pipe()
			go send("PUT /v1/users/late", body, "Expect", "100-continue")
			fmt.Fprint(upload, `{"role":`) // it returns when the handler reads

			must(t, tc.change(tc.name))
			fmt.Fprint(upload, `"admin"}`)
			must(t, upload.Close())
			if _, err := next(); !errors.Is(err, tc.want) {
				t.Errorf("%s: the watch ends with %v", tc.name, err)
			}
			if a, b, want := <-statuses, <-statuses, tc.want.Code.Status(); a != want || b != want {
				t.Errorf("%s: the long poll and the upload end with %d and %d, want %d", tc.name, a, b, want)
			}
		}
	})
}
