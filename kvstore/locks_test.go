package kvstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
)

func (w *world) awaitWaiters(name string, want int) {
	w.t.Helper()
	nodehttp.Await(w.t, fmt.Sprint(want, " waiters"), func() bool {
		held, err := w.features.locks.Get(w.t.Context(), name)
		return err == nil && held.Waiters == want
	})
}

func TestRightsToLocksFollowThePrefixesOfTheUser(t *testing.T) {
	t.Parallel()
	w, ctx := start(t, identity.NewToken()), t.Context()
	user := func(name string, role api.Role, prefix string) identity.Login {
		token, err := w.users.Put(ctx, api.User{Name: name, Role: role, Prefixes: []string{prefix}})
		must(t, err)
		return identity.Login{Token: token}
	}
	app, old, reader := user("app", api.RoleReadWrite, "app/"), user("old", api.RoleReadWrite, "lock/app/"), user("reader", api.RoleReadOnly, "app/")
	c, err := client.New(client.Config{Endpoints: []string{w.httpAddr}, Token: app.Token})
	must(t, err)
	defer c.Close()
	held, err := c.Lock(ctx, "app/{job}", time.Hour)
	must(t, err)
	_, err = c.Batch(ctx, held.Check(), api.Command{Op: api.OpSet, Key: []byte("app/{job}/state")})
	must(t, err)

	const job, key = "/v1/locks/app/%7Bjob%7D", "/v1/kv/lock/app/%7Bjob%7D"
	check := fmt.Sprintf(`{"op":"check","key":"lock/app/{job}","value":"%d"}`, held.Token)
	for _, tc := range []struct {
		login             identity.Login
		request, commands string
		want              int
	}{
		{app, "POST /v1/batch", check, 200},
		{app, "POST /v1/batch", check + `,{"op":"delete","key":"lock/app/{job}"}`, 403},
		{app, "POST /v1/batch", check + `,{"op":"delete","key":"other/{job}"}`, 403},
		{app, "POST /v1/batch", `{"op":"check","key":"lock/other","value":"1"}`, 403},
		{app, "POST /v1/batch", `{"op":"check","key":"lock/lock/app/x","value":"1"}`, 403},
		{app, "GET " + key, "", 403},
		{app, "PUT " + key, "", 403},
		{app, "GET /v1/scan?prefix=lock/app/", "", 403},
		{app, "GET /v1/watch?prefix=lock/app/", "", 403},
		{app, "GET /v1/locks/other", "", 403},
		{app, "POST /v1/locks/ap?wait=1h", "", 403},
		{app, "PUT /v1/locks/other?token=1", "", 403},
		{app, "DELETE /v1/locks/other?token=1", "", 403},
		{app, "DELETE /v1/locks/other?ticket=1-1", "", 403},
		{old, "POST /v1/locks/app/free?wait=1h", "", 200},
		{old, "POST /v1/batch", check, 200},
		{old, "POST /v1/locks/other", "", 403},
		{reader, "GET " + job, "", 200},
		{reader, "POST " + job + "?wait=1h", "", 403},
		{reader, "POST /v1/locks/app/other", "", 403},
		{reader, fmt.Sprint("PUT ", job, "?token=", held.Token), "", 403},
		{reader, fmt.Sprint("DELETE ", job, "?token=", held.Token), "", 403},
	} {
		body := ""
		if tc.commands != "" {
			body = `{"commands":[` + tc.commands + `]}`
		}
		if status, text := w.send(tc.login, tc.request, strings.NewReader(body)); status != tc.want {
			t.Errorf("%s %s: %d %s, want %d", tc.request, body, status, text, tc.want)
		}
	}

	ended := make(chan int)
	go func() {
		status, _ := w.send(old, "POST "+job+"?wait=1h", http.NoBody)
		ended <- status
	}()
	w.awaitWaiters(held.Name, 1)
	user("old", api.RoleReadOnly, "lock/app/")
	if status := <-ended; status != http.StatusForbidden {
		t.Errorf("a waiter that has lost its rights gets %d", status)
	}
	w.awaitWaiters(held.Name, 0)
	must(t, held.Unlock(ctx))
}

func TestWaitingForLocks(t *testing.T) {
	t.Parallel()
	w, ctx := start(t, ""), t.Context()
	post := func(t *testing.T, path string, want int, header ...string) (answer struct {
		api.Lock
		api.ErrorBody
	},
	) {
		t.Helper()
		status, text := w.send(anonymous, "POST /v1/locks/"+path, http.NoBody, header...)
		if err := json.Unmarshal([]byte(text), &answer); err != nil || status != want {
			t.Fatalf("%s: %d %s, want %d", path, status, text, want)
		}
		return answer
	}
	// behindProxy returns a client whose answers pass through a function. An error drops the answer.
	behindProxy := func(t *testing.T, see func(*http.Response) error) *client.Client {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: w.httpAddr})
		proxy.ModifyResponse = see
		proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
		server := httptest.NewServer(proxy)
		t.Cleanup(server.Close)
		c, err := client.New(client.Config{Endpoints: []string{server.Listener.Addr().String()}})
		must(t, err)
		t.Cleanup(c.Close)
		return c
	}
	isGrant := func(r *http.Response) bool {
		return r.Request.Method == http.MethodPost && r.StatusCode == http.StatusOK
	}
	expectFree := func(t *testing.T, name string) {
		t.Helper()
		nodehttp.Await(t, "the release", func() bool {
			_, err := w.features.locks.Get(ctx, name)
			return errors.Is(err, api.ErrNotFound)
		})
	}

	t.Run("bad input names its field", func(t *testing.T) {
		for query, field := range map[string]string{"wait=30": "wait", "wait=-1s": "wait", "wait=25h": "wait", "wait=": "wait", "ticket=x": "ticket", "ticket=1-0": "ticket"} {
			if e := post(t, "bad?"+query, 400).Error; !strings.HasPrefix(e.Message, "query "+field) {
				t.Errorf("%s: %v", query, e)
			}
		}
		post(t, strings.Repeat("x", api.MaxKeyBytes)+"?wait=1h", 413)
	})
	t.Run("a repeated request returns the same lock, also past waiters", func(t *testing.T) {
		for i, query := range []string{"?ttl=1h", "?ttl=1h&wait=1h"} {
			name, id := fmt.Sprint("repeated", i), []string{api.HeaderClient, "c", api.HeaderSeq, fmt.Sprint(i)}
			first := post(t, name+query, 200, id...)
			ticket := post(t, name+"?ticket=new", 412).Error.Details[api.QueryTicket]
			if again := post(t, name+query, 200, id...); again.Token != first.Token {
				t.Errorf("the tokens are %d and %d", first.Token, again.Token)
			}
			must(t, w.features.locks.Release(ctx, name, first.Token, nil))
			post(t, name+query, 412, id...)
			post(t, name+"?ticket="+ticket, 200)
		}
	})
	t.Run("a wait that ends leaves the queue", func(t *testing.T) {
		post(t, "ends?ttl=1h", 200)
		post(t, "ends?wait=10ms", 412)
		if held, err := w.features.locks.Get(ctx, "ends"); err != nil || held.Waiters != 0 {
			t.Errorf("the lock is %+v, %v", held, err)
		}
	})
	t.Run("the node releases a grant for a client that has disconnected", func(t *testing.T) {
		for range 20 {
			held := post(t, "gone?ttl=1h&wait=1m", 200)
			waiting, cancel := context.WithCancel(ctx)
			got := make(chan api.Lock)
			go func() {
				l, err := w.features.locks.Acquire(waiting, lock.Claim{Name: "gone", TTL: api.MaxLockTTL, Wait: time.Hour})
				if err != nil {
					l.Token = 0
				}
				got <- l
			}()
			for l := (api.Lock{}); l.Waiters == 0 && ctx.Err() == nil; {
				l, _ = w.features.locks.Get(ctx, "gone")
			}
			must(t, w.features.locks.Release(ctx, "gone", held.Token, nil))
			cancel()
			if l := <-got; l.Token != 0 {
				must(t, w.features.locks.Release(ctx, "gone", l.Token, nil))
			}
			expectFree(t, "gone")
		}
	})
	t.Run("the client releases a grant that crosses its cancellation", func(t *testing.T) {
		waiting, cancel := context.WithCancel(ctx)
		defer cancel()
		c := behindProxy(t, func(r *http.Response) error {
			if isGrant(r) {
				cancel()
			}
			if r.Request.Method == http.MethodPost {
				return waiting.Err()
			}
			return nil
		})
		if _, err := c.Lock(waiting, "crossed", time.Hour); err == nil {
			t.Fatal("the client has the lock")
		}
		expectFree(t, "crossed")
	})
	t.Run("a waiter finds the grant whose answer was lost, and extends it", func(t *testing.T) {
		first := post(t, "lost?ttl=1h", 200)
		var grants atomic.Int32
		c := behindProxy(t, func(r *http.Response) error {
			if r.StatusCode == http.StatusPreconditionFailed {
				_ = w.features.locks.Release(ctx, "lost", first.Token, nil) // it fails after the first time
			}
			if isGrant(r) && grants.Add(1) == 1 {
				return errors.New("lost")
			}
			return nil
		})
		l, err := c.Lock(ctx, "lost", time.Hour)
		must(t, err)
		asked := time.Now()
		held, err := w.features.locks.Get(ctx, "lost")
		must(t, err)
		remaining := time.Duration(held.TTL) * time.Millisecond
		if held.Token != l.Token || remaining < 59*time.Minute || l.Expires().Before(asked.Add(59*time.Minute)) || l.Expires().After(time.Now().Add(remaining+time.Millisecond)) {
			t.Errorf("the client has %d until %v, and the node %+v", l.Token, l.Expires(), held)
		}
		must(t, l.Unlock(ctx))
	})
}
