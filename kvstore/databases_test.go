package kvstore_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/test/kit/rawredis"
)

// The comparison with Redis covers the replies of commands in several databases. These tests cover
// what Redis lacks.
func TestDatabases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t, testworld.WithToken(identity.NewToken()))
		w.ForbidPanics()
		for _, test := range []func(*testing.T, databaseWorld){
			testSeparateKeys, testCursorsOfDatabases, testWatchesOfDatabases, testRightsToDatabases,
		} {
			d := databaseWorld{World: w}
			d.root = d.user(api.User{Name: "root"})
			d.root.expect("FLUSHALL", "OK")
			test(t, d)
		}
	})
}

type databaseWorld struct {
	*testworld.World
	root databaseUser
}

// databaseUser has a Go client and a Redis connection with the same token.
type databaseUser struct {
	*client.Client
	t     *testing.T
	redis *rawredis.Conn
	login identity.Login
}

func (d databaseWorld) user(u api.User) databaseUser {
	_ = d.Users().Delete(d.T.Context(), u.Name) // only a new user gets a token
	u.Role = api.RoleReadWrite
	token, err := d.Users().Put(d.T.Context(), u)
	must(d.T, err)
	c := d.Client(client.Config{Token: token, Timeout: time.Minute})
	user := databaseUser{c, d.T, rawredis.NewConn(d.T, d.DialTLS(d.RedisAddr)), identity.Login{Token: token}}
	user.expect("AUTH "+token, "OK")
	return user
}

// expect sends Redis commands, and compares the replies. Of an error, only the code counts.
func (u databaseUser) expect(script, want string) {
	u.t.Helper()
	var got []string
	for _, v := range u.redis.Do(rawredis.Steps(script)) {
		switch {
		case v.Raw[0] == '-':
			got = append(got, strings.Fields(v.Text)[0])
		case v.Items != nil:
			got = append(got, strings.Join(v.Texts(), ","))
		default:
			got = append(got, v.Text)
		}
	}
	if got := strings.Join(got, " "); got != want {
		u.t.Errorf("%.200q: got %.200q, want %q", script, got, want)
	}
}

// keyspace returns the lines of INFO about databases.
func (u databaseUser) keyspace() string {
	return strings.Join(strings.Fields(u.redis.Do(rawredis.Steps("INFO keyspace"))[0].Text)[2:], " ")
}

// scanned returns the items of a scan as DATABASE:KEY=VALUE, sorted.
func scanned(t *testing.T, c *client.Client, o client.ScanOptions) (_ string, err error) {
	var items []string
	o.PageItems = 1
	for item, err := range c.Scan(t.Context(), "", o) {
		if err != nil {
			return "", err
		}
		items = append(items, fmt.Sprintf("%d:%.8s=%s", item.Database, item.Key, item.Data))
	}
	slices.Sort(items)
	return strings.Join(items, " "), nil
}

func testSeparateKeys(t *testing.T, d databaseWorld) {
	ctx, longest := t.Context(), strings.Repeat("l", api.MaxKeyBytes)
	d.root.expect("SET \x11k zero;SET k zero;SELECT 1;SET k one EX 1000;SET "+longest+" one;SELECT 15;SET k last", "OK OK OK OK OK OK OK")
	for _, stored := range []bool{false, true} {
		if stored {
			d.root.expect("SELECT 0;DBSIZE;SELECT 1;DBSIZE;SELECT 2;DBSIZE;RANDOMKEY;SELECT 15;RANDOMKEY", "OK 2 OK 2 OK 0 -1 OK k")
		}
		const want = "0:\x11k=zero 0:k=zero 15:k=last 1:k=one 1:llllllll=one"
		if got, err := scanned(t, d.root.Database(7), client.ScanOptions{AllDatabases: true}); err != nil || got != want {
			t.Errorf("all databases have %q, %v", got, err)
		}
	}
	if got, want := d.root.keyspace(), "db0:keys=2,expires=0,avg_ttl=0 db1:keys=2,expires=1,avg_ttl=0 db15:keys=1,expires=0,avg_ttl=0"; got != want {
		t.Errorf("INFO has %q", got)
	}
	for range 20 { // the client changes from HTTP to binary connections meanwhile
		_, err := d.root.Database(3).Increment(ctx, "k", 1)
		must(t, err)
		if got, err := d.root.Database(15).MGet(ctx, "k", longest); err != nil || string(got[0].Value) != "last" || got[1].Found {
			t.Fatalf("mget: %v, %v", got, err)
		}
	}
	if status, body := d.Send(d.root.login, "GET /v1/kv/k?db=3", http.NoBody); body != "20" {
		t.Errorf("the counter is %d %q", status, body)
	}
	for _, database := range []int{-1, api.Databases, 256} {
		if _, err := d.root.Database(database).Set(ctx, "k", nil); !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("database %d: %v", database, err)
		}
	}
	if status, body := d.Send(d.root.login, "DELETE /v1/keys?prefix=k&db=1", http.NoBody); !strings.Contains(body, `"deleted":1`) {
		t.Errorf("delete a prefix: %d %s", status, body)
	}
	d.root.expect("SELECT 15;FLUSHDB;DBSIZE;SELECT 1;GET k;DBSIZE;SELECT 0;GET k;FLUSHALL;SELECT 3;DBSIZE", "OK OK 0 OK -1 1 OK zero OK OK 0")
}

func testCursorsOfDatabases(t *testing.T, d databaseWorld) {
	d.root.expect("SET {a}0 x;SELECT 2;MSET {a}1 x {a}2 x {a}3 x", "OK OK OK")
	for _, o := range []client.ScanOptions{{}, {Sorted: true}, {Reverse: true}} {
		if got, err := scanned(t, d.root.Database(2), o); err != nil || got != "2:{a}1=x 2:{a}2=x 2:{a}3=x" {
			t.Errorf("%+v: %q, %v", o, got, err)
		}
	}
	other := d.user(api.User{Name: "other", Databases: []int{0}})
	for _, query := range []string{"db=2", "db=2&sorted=true", "db=all"} {
		_, body := d.Send(d.root.login, "GET /v1/scan?limit=1&"+query, http.NoBody)
		var page api.ScanAnswer
		must(t, page.UnmarshalJSON([]byte(body)))
		if status, body := d.Send(other.login, "GET /v1/scan?cursor="+page.Cursor, http.NoBody); status != http.StatusForbidden {
			t.Errorf("%s: a user of database 0 continues the scan: %d %s", query, status, body)
		}
		if status, body := d.Send(d.root.login, "GET /v1/scan?db=3&cursor="+page.Cursor, http.NoBody); status != http.StatusBadRequest {
			t.Errorf("%s: the scan continues in database 3: %d %s", query, status, body)
		}
	}
}

func testWatchesOfDatabases(t *testing.T, d databaseWorld) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	follow := func(database int) func() string {
		next, stop := iter.Pull2(d.root.Database(database).Watch(ctx, "k", ""))
		t.Cleanup(stop)
		_, err, _ := next()
		must(t, err)
		var unread []client.Change // an event may have several
		return func() string {
			for len(unread) == 0 {
				e, err, _ := next()
				must(t, err)
				unread = e.Changes
			}
			change := unread[0]
			unread = unread[1:]
			return fmt.Sprintf("%s %t", change.Data, change.Deleted)
		}
	}
	zero, one := follow(0), follow(1)
	d.root.expect("SELECT 2;SET k two;SELECT 1;SET k one PX 1;SELECT 0;SET k zero", "OK OK OK OK OK OK")
	if got := []string{zero(), one(), one()}; !slices.Equal(got, []string{"zero false", "one false", " true"}) {
		t.Errorf("the watches report %q", got)
	}
}

func testRightsToDatabases(t *testing.T, d databaseWorld) {
	ctx := t.Context()
	d.root.expect("SET app/k 0;SELECT 1;SET app/k 1;SET secret 1;SELECT 2;SET app/k 2", "OK OK OK OK OK OK")

	app := d.user(api.User{Name: "app", Prefixes: []string{"app/"}})
	app.expect("SELECT 1;GET app/k;MOVE app/k 3;COPY app/k app/k DB 3", "NOPERM 0 NOPERM NOPERM")
	app.expect("MULTI;SET app/k x;SELECT 1;SET app/k x;EXEC;GET app/k", "OK QUEUED QUEUED QUEUED NOPERM 0")
	_, err := d.Users().Change(ctx, api.User{Name: "app", Databases: []int{1, 3}})
	must(t, err)
	app.expect("GET app/k;DBSIZE;KEYS *;FLUSHDB;WATCH app/k", "NOPERM NOPERM NOPERM NOPERM NOPERM")
	app.expect("MULTI;SELECT 1;GET app/k;EXEC;KEYS *;GET secret;COPY app/k app/k DB 3;MOVE app/k 0", "OK QUEUED QUEUED OK,1 app/k NOPERM 1 NOPERM")
	app.expect("FLUSHALL", "OK")
	if got, err := scanned(t, d.root.Client, client.ScanOptions{AllDatabases: true}); err != nil || got != "0:app/k=0 1:secret=1 2:app/k=2" {
		t.Errorf("FLUSHALL has left %q, %v", got, err)
	}

	second := d.user(api.User{Name: "second", Databases: []int{2}})
	if got := second.keyspace(); got != "db2:keys=1,expires=0,avg_ttl=0" {
		t.Errorf("INFO has %q", got)
	}
	for request, want := range map[string]int{
		"GET /v1/kv/app/k?db=2": http.StatusOK, "GET /v1/scan?db=2": http.StatusOK, "GET /v1/count?db=2": http.StatusOK, "GET /v1/watch?db=2": http.StatusOK,
		"GET /v1/kv/app/k": http.StatusForbidden, "DELETE /v1/kv/secret?db=1": http.StatusForbidden, "GET /v1/locks/a": http.StatusForbidden,
		"GET /v1/scan": http.StatusForbidden, "GET /v1/scan?db=all": http.StatusForbidden, "GET /v1/count?db=1": http.StatusForbidden,
		"GET /v1/watch?db=1": http.StatusForbidden, "DELETE /v1/keys?prefix=s&db=1": http.StatusForbidden,
	} {
		if status, body := d.Send(second.login, request, http.NoBody); status != want {
			t.Errorf("%s: %d %s, want %d", request, status, body, want)
		}
	}
	second.expect("SELECT 2", "OK")
	_, err = d.Users().Change(ctx, api.User{Name: "second", Databases: []int{4}})
	must(t, err)
	second.expect("GET app/k;DBSIZE", "NOPERM NOPERM")
	if _, err := d.Users().Change(ctx, api.User{Name: "second", Databases: []int{api.Databases}}); !errors.Is(err, api.ErrBadRequest) {
		t.Errorf("database %d was granted: %v", api.Databases, err)
	}
}
