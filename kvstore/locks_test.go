package kvstore_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

func awaitWaiters(w *testworld.World, name string, want int) {
	w.T.Helper()
	await.True(w.T, fmt.Sprint(want, " waiters"), func() bool {
		held, err := w.Locks().Get(w.T.Context(), name)
		return err == nil && held.Waiters == want
	})
}

func TestRightsToLocksFollowThePrefixesOfTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t, testworld.WithToken(identity.NewToken())), t.Context()
		user := func(name string, role api.Role, prefix string) identity.Login {
			token, err := w.Users().Put(ctx, api.User{Name: name, Role: role, Prefixes: []string{prefix}})
			must(t, err)
			return identity.Login{Token: token}
		}
		app, old, reader := user("app", api.RoleReadWrite, "app/"), user("old", api.RoleReadWrite, "lock/app/"), user("reader", api.RoleReadOnly, "app/")
		c := w.Client(client.Config{Token: app.Token})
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
			{app, "POST /v1/batch", `{"op":"holder.get","key":"app/x"}`, 403},
			{app, "GET " + key, "", 403},
			{app, "PUT " + key, "", 403},
			{app, "GET /v1/scan?prefix=lock/app/", "", 403},
			{app, "GET /v1/watch?prefix=lock/app/", "", 403},
			{app, "GET /v1/locks/other", "", 403},
			{app, "GET /v1/locks", "", 403},
			{app, "GET /v1/locks?prefix=app/", "", 200},
			{app, "GET /v1/locks?prefix=app/&cursor=x", "", 400},
			{app, "GET /v1/locks?prefix=app/&limit=1001", "", 400},
			{old, "GET /v1/locks?prefix=app/", "", 200},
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
			if status, text := w.Send(tc.login, tc.request, strings.NewReader(body)); status != tc.want {
				t.Errorf("%s %s: %d %s, want %d", tc.request, body, status, text, tc.want)
			}
		}

		ended := make(chan int)
		go func() {
			status, _ := w.Send(old, "POST "+job+"?wait=1h", http.NoBody)
			ended <- status
		}()
		awaitWaiters(w, held.Name, 1)
		user("old", api.RoleReadOnly, "lock/app/")
		if status := <-ended; status != http.StatusForbidden {
			t.Errorf("a waiter that has lost its rights gets %d", status)
		}
		awaitWaiters(w, held.Name, 0)
		must(t, held.Unlock(ctx))
	})
}

// lockAnswer is a lock or an error.
type lockAnswer struct {
	api.Lock
	api.ErrorBody
}

// postLock asks for a lock, and checks the status of the answer.
func postLock(w *testworld.World, path string, want int, header ...string) (answer lockAnswer) {
	w.T.Helper()
	status, text := w.Send(anonymous, "POST /v1/locks/"+path, http.NoBody, header...)
	if err := json.Unmarshal([]byte(text), &answer); err != nil || status != want {
		w.T.Fatalf("%s: %d %s, want %d", path, status, text, want)
	}
	return answer
}

// clientSeenBy returns a client whose answers pass through a function. An error drops the answer.
func clientSeenBy(w *testworld.World, see func(*http.Response) error) *client.Client {
	proxy := w.Proxy()
	proxy.ModifyResponse = see
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return w.ClientBehind(proxy)
}

func isGrant(r *http.Response) bool {
	return r.Request.Method == http.MethodPost && r.StatusCode == http.StatusOK
}

func awaitRelease(w *testworld.World, name string) {
	w.T.Helper()
	await.True(w.T, "the release", func() bool {
		_, err := w.Locks().Get(w.T.Context(), name)
		return errors.Is(err, api.ErrNotFound)
	})
}

func TestBadInputForALockNamesItsField(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		for query, field := range map[string]string{"wait=30": "wait", "wait=-1s": "wait", "wait=25h": "wait", "wait=": "wait", "ticket=x": "ticket", "ticket=1-0": "ticket"} {
			if e := postLock(w, "bad?"+query, 400).Error; !strings.HasPrefix(e.Message, "query "+field) {
				t.Errorf("%s: %v", query, e)
			}
		}
		postLock(w, strings.Repeat("x", api.MaxKeyBytes)+"?wait=1h", 413)
	})
}

func TestRepeatedRequestReturnsTheSameLockPastWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t), t.Context()
		for i, query := range []string{"?ttl=1h", "?ttl=1h&wait=1h"} {
			name, id := fmt.Sprint("repeated", i), []string{kvwire.HeaderClient, "c", kvwire.HeaderSeq, fmt.Sprint(i)}
			first := postLock(w, name+query, 200, id...)
			ticket := postLock(w, name+"?ticket=new", 412).Error.Details[kvwire.QueryTicket]
			if again := postLock(w, name+query, 200, id...); again.Token != first.Token {
				t.Errorf("the tokens are %d and %d", first.Token, again.Token)
			}
			must(t, w.Locks().Release(ctx, name, first.Token, nil))
			postLock(w, name+query, 412, id...)
			postLock(w, name+"?ticket="+ticket, 200)
		}
	})
}

func TestWaitThatEndsLeavesTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t), t.Context()
		postLock(w, "ends?ttl=1h", 200)
		postLock(w, "ends?wait=10ms", 412)
		if held, err := w.Locks().Get(ctx, "ends"); err != nil || held.Waiters != 0 {
			t.Errorf("the lock is %+v, %v", held, err)
		}
	})
}

// A grant takes two writes. The client disconnects before them, during each, and after them.
func TestNodeReleasesAGrantForADisconnectedClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const write = 10 * time.Millisecond
		w, ctx := testworld.Start(t), t.Context()
		w.Cluster.Disk("node-1").SetDelay(write)
		for patience := time.Duration(0); patience <= 3*write; patience += write / 2 {
			held := postLock(w, "gone?ttl=1h&wait=1m", 200)
			waiting, cancel := context.WithCancel(ctx)
			got := make(chan api.Lock)
			go func() {
				l, err := w.Locks().Acquire(waiting, lock.Claim{Name: "gone", TTL: api.MaxLockTTL, Wait: time.Hour})
				if err != nil {
					l.Token = 0
				}
				got <- l
			}()
			awaitWaiters(w, "gone", 1)
			must(t, w.Locks().Release(ctx, "gone", held.Token, nil))
			<-time.After(patience)
			cancel()
			if l := <-got; l.Token != 0 {
				must(t, w.Locks().Release(ctx, "gone", l.Token, nil))
			}
			awaitRelease(w, "gone")
		}
	})
}

func TestClientReleasesAGrantThatCrossesItsCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t), t.Context()
		waiting, cancel := context.WithCancel(ctx)
		defer cancel()
		c := clientSeenBy(w, func(r *http.Response) error {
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
		awaitRelease(w, "crossed")
	})
}

func TestWaiterFindsAndExtendsAGrantWhoseAnswerWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t), t.Context()
		first := postLock(w, "lost?ttl=1h", 200)
		var grants atomic.Int32
		c := clientSeenBy(w, func(r *http.Response) error {
			if r.StatusCode == http.StatusPreconditionFailed {
				_ = w.Locks().Release(ctx, "lost", first.Token, nil) // it fails after the first time
			}
			if isGrant(r) && grants.Add(1) == 1 {
				return errors.New("lost")
			}
			return nil
		})
		l, err := c.Lock(ctx, "lost", time.Hour)
		must(t, err)
		asked := time.Now()
		held, err := w.Locks().Get(ctx, "lost")
		must(t, err)
		remaining := time.Duration(held.TTL) * time.Millisecond
		if held.Token != l.Token || remaining < 59*time.Minute || l.Expires().Before(asked.Add(59*time.Minute)) || l.Expires().After(time.Now().Add(remaining+time.Millisecond)) {
			t.Errorf("the client has %d until %v, and the node %+v", l.Token, l.Expires(), held)
		}
		must(t, l.Unlock(ctx))
	})
}
