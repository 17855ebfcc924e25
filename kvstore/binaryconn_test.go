package kvstore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// connectAs opens a binary connection, or returns why the node refuses it.
func connectAs(w *testworld.World, login identity.Login) (conn *binaryconn.Conn, err error) {
	transport := &http.Transport{DialContext: w.Dial}
	_, err = login.Prepare(transport)
	must(w.T, err)
	pool := &binaryconn.Pool{Dial: transport.DialContext, Header: http.Header{}}
	if login.Authorize(pool.Header); transport.DialTLSContext != nil {
		pool.Dial = transport.DialTLSContext
	}
	w.T.Cleanup(pool.Close)
	_, connecting := pool.Get(w.HTTPAddr)
	await.True(w.T, "the handshake", func() bool {
		conn, err = pool.Get(w.HTTPAddr)
		return !errors.Is(err, connecting)
	})
	return conn, err
}

func ask(conn *binaryconn.Conn, r message.Request) ([]message.Reply, error) {
	var call binaryconn.Call
	caller := task.New()
	if err := conn.Send(&call, r, binaryconn.Options{Timeout: time.Minute}, caller); err != nil {
		return nil, err
	}
	for conn.Flush(); !call.Done(); {
		caller.Sleep(time.Time{})
	}
	return call.Response(len(r.Commands))
}

func words(line string) message.Request {
	return message.Request{Commands: []message.Args{bytes.Fields([]byte(line))}}
}

func TestBinaryConnHasTheRightsOfItsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, ctx := testworld.Start(t, testworld.WithToken(identity.NewToken())), t.Context()
		open := func(u api.User) *binaryconn.Conn {
			token, err := w.Users().Put(ctx, u)
			must(t, err)
			conn, err := connectAs(w, identity.Login{Token: token})
			must(t, err)
			return conn
		}
		if _, err := connectAs(w, identity.Login{}); err == nil {
			t.Error("a binary connection opens without a login")
		}
		writer := open(api.User{Name: "writer", Role: api.RoleReadWrite, Prefixes: []string{"app/"}})
		reader := open(api.User{Name: "reader", Role: api.RoleReadOnly})
		for _, tc := range []struct {
			conn    *binaryconn.Conn
			request message.Request
			want    error
		}{
			{writer, words("set app/{a} 1"), nil},
			{reader, words("get app/{a}"), nil},
			{reader, words("set app/{a} 1"), api.ErrForbidden},
			{reader, message.FromBatch(api.Batch{Commands: []api.Command{{Op: api.OpDelete, Key: []byte("app/{a}")}}}), api.ErrForbidden},
			{writer, words("get other"), api.ErrForbidden},
			{writer, words("rename app/{a} other{a}"), api.ErrForbidden},
			{writer, words("flushall"), api.ErrBadRequest},
			{writer, words("get"), api.ErrBadRequest},
			{writer, words(""), api.ErrBadRequest},
			{writer, words("op.set app/a 1 2"), api.ErrBadRequest},
			{writer, message.Request{}, api.ErrBadRequest},
		} {
			if _, err := ask(tc.conn, tc.request); !errors.Is(err, tc.want) {
				t.Errorf("%q: %v, want %v", tc.request.Commands, err, tc.want)
			}
		}

		increment := message.FromBatch(api.Batch{ID: &api.RequestID{Client: "c", Seq: 1}, Commands: []api.Command{{Op: api.OpIncrement, Key: []byte("app/n"), Delta: 1}}})
		for i, conn := range []*binaryconn.Conn{writer, writer, open(api.User{Name: "other", Role: api.RoleReadWrite})} {
			if replies, err := ask(conn, increment); err != nil || replies[0].Result.Number != int64(1+i/2) {
				t.Errorf("request %d with the same ID: %+v, %v", i, message.Results(replies), err)
			}
		}

		must(t, w.Users().Delete(ctx, "reader"))
		if _, err := ask(reader, words("get app/{a}")); err == nil {
			t.Error("a deleted user still reads")
		}
		await.True(t, "the end of its connection", func() bool { return !reader.Usable() })
	})
}

// A primary takes the prefixes in a forwarded request for the rights of its client.
func TestBinaryConnCannotClaimPrefixes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := kvtest.Config{Cluster: clusterkit.Config{PartitionCount: 1}}
		nodes := testworld.StartCluster(t, config, testworld.WithToken(identity.NewToken()))
		token := nodes[0].CreateUser(api.User{Name: "writer", Role: api.RoleReadWrite, Prefixes: []string{"app/"}})
		request := words("eval return(redis.call('set','secret',1)) 1 app/a")
		request.Prefixes = []string{""}
		for _, node := range nodes {
			var conn *binaryconn.Conn
			await.NoError(t, "the user's login", func() (err error) {
				conn, err = connectAs(node, identity.Login{Token: token})
				return err
			})
			_, err := ask(conn, words("set app/a 1"))
			must(t, err)
			if _, err := ask(conn, request); err == nil {
				t.Errorf("through %s, a script has written another user's key", node.HTTPAddr)
			}
		}
	})
}

func TestBinaryConnEndsWithTheTokenOfTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := identity.NewToken()
		w := testworld.Start(t, testworld.WithToken(old))
		conn, err := connectAs(w, identity.Login{JoinToken: old})
		must(t, err)
		_, err = ask(conn, words("set k v"))
		must(t, err)
		must(t, w.ClusterKit.SetToken(identity.NewToken()))
		if _, err := ask(conn, words("get k")); err == nil {
			t.Error("the old token still reads")
		}
	})
}

// proxied returns a client that reaches the node through a proxy, and a function that makes a round of
// operations and reports whether none of them was an HTTP request.
func proxied(w *testworld.World, passesUpgrades bool) (cl *client.Client, round func() (usedBinary bool)) {
	var requests atomic.Int64
	proxy := w.Proxy()
	cl = w.ClientBehind(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path != binaryconn.Path {
			requests.Add(1)
		} else if !passesUpgrades {
			r.Header.Del("Upgrade")
		}
		proxy.ServeHTTP(rw, r)
	}))
	return cl, func() bool {
		t, ctx, before := w.T, w.T.Context(), requests.Load()
		value := bytes.Repeat([]byte("v"), 100_000)
		version, err := cl.Set(ctx, "k", value)
		must(t, err)
		got, err := cl.Get(ctx, "k")
		if must(t, err); !bytes.Equal(got.Data, value) || got.Version != version {
			t.Errorf("%d bytes of version %s, want %d of %s", len(got.Data), got.Version, len(value), version)
		}
		_, err = cl.MGet(ctx, "k", "a", "b")
		must(t, err)
		must(t, cl.Delete(ctx, "k"))
		if _, err := cl.Get(ctx, "k"); !errors.Is(err, api.ErrNotFound) {
			t.Errorf("a deleted key: %v", err)
		}
		return requests.Load() == before
	}
}

func TestClientUsesABinaryConnWhereItCan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		cl, round := proxied(w, true)
		for range 2 { // a client can be used after Close
			await.True(t, "a round without HTTP", round)
			cl.Close()
		}
		if _, err := cl.MGet(t.Context()); !errors.Is(err, api.ErrBadRequest) || !strings.Contains(err.Error(), "use 1 to 131072") {
			t.Errorf("no keys: %v", err)
		}
		_, round = proxied(w, false)
		for i := range 5 {
			if round() {
				t.Errorf("round %d has passed the proxy by", i)
			}
		}
	})
}

// relayed is a connection through a relay that drops all bytes while it hangs.
type relayed struct {
	net.Conn
	// usedBinary is set when a read has passed on a binary connection.
	hangs, usedBinary *atomic.Bool
}

func (r relayed) Write(b []byte) (int, error) {
	if r.hangs.Load() {
		return len(b), nil
	}
	r.usedBinary.CompareAndSwap(false, bytes.Contains(b, []byte("op.get")))
	return r.Conn.Write(b)
}

func (r relayed) Read(b []byte) (int, error) {
	for {
		n, err := r.Conn.Read(b)
		if err != nil || !r.hangs.Load() {
			return n, err
		}
	}
}

// The first endpoint is a relay that stops passing bytes, like a node that hangs.
func TestClientLeavesAnEndpointThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		const relayAddr = "relay:80"
		var hangs, usedBinary atomic.Bool
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != relayAddr {
				return w.Dial(ctx, network, address)
			}
			conn, err := w.Dial(ctx, network, w.HTTPAddr)
			if err != nil {
				return nil, err
			}
			return relayed{conn, &hangs, &usedBinary}, nil
		}
		cl := w.Client(client.Config{Endpoints: []string{relayAddr, w.HTTPAddr}, Dial: dial, Timeout: time.Minute, ReadTimeout: time.Hour})
		await.True(t, "a binary connection", func() bool {
			_, err := cl.Get(t.Context(), "n")
			return errors.Is(err, api.ErrNotFound) && usedBinary.Load()
		})
		hangs.Store(true)
		errs := make(chan error, 3)
		go func() { errs <- errOf(cl.Increment(t.Context(), "n", 1)) }()
		go func() { errs <- errOf(cl.MGet(t.Context(), "a", "b")) }()
		go func() { errs <- errOf(cl.Batch(t.Context(), api.Command{Op: api.OpGet, Key: []byte("a")})) }()
		must(t, errors.Join(<-errs, <-errs, <-errs))
	})
}

// requestCounter counts the HTTP requests with a path.
type requestCounter struct {
	net.Conn
	path  string
	count *atomic.Int64
}

func (c requestCounter) Write(b []byte) (int, error) {
	if bytes.HasPrefix(b, []byte("POST "+c.path)) {
		c.count.Add(1)
	}
	return c.Conn.Write(b)
}

// All keys are in one partition, and their values exceed the limit of a binary response.
func TestMGetOfLargeValuesStaysOnBinaryConns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := testworld.Start(t)
		var overHTTP atomic.Int64
		cl := w.Client(client.Config{Endpoints: []string{w.HTTPAddr}, Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.Dial(ctx, network, address)
			return requestCounter{conn, kvwire.PathMGet, &overHTTP}, err
		}})
		want := map[string][]byte{"{a}missing": nil}
		keys := []string{"{a}missing"}
		for i := range 40 {
			key := fmt.Sprint("{a}", i)
			keys = append(keys, key)
			want[key] = bytes.Repeat([]byte{byte(i)}, 1+i/20*(300<<10)) // the first are small
			must(t, errOf(cl.Set(t.Context(), key, want[key])))
		}
		for _, some := range [][]string{keys, keys[:10], keys[20:], keys} {
			results, err := cl.MGet(t.Context(), some...)
			if err != nil || len(results) != len(some) {
				t.Fatalf("%d results for %d keys, %v", len(results), len(some), err)
			}
			for i, key := range some {
				if !bytes.Equal(results[i].Value, want[key]) || results[i].Found != (want[key] != nil) {
					t.Errorf("%s has a value of %d bytes", key, len(results[i].Value))
				}
			}
		}
		if n := overHTTP.Load(); n > 0 {
			t.Errorf("%d requests have used HTTP", n)
		}
	})
}
